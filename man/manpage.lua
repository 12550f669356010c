-- SPDX-License-Identifier: GPL-2.0-or-later
--
-- A pandoc filter that adapts GitHub Markdown to the conventions of man-pages(7).
-- The element types are documented in https://pandoc.org/lua-filters.html.

local TABLE_COLUMNS = 68 -- The text width of a page on a terminal with 80 columns.

-- Escapes text so that a reader can copy it from the formatted page (groff_char(7)).
local function escape_literal(text)
  local escapes = {
    ["\\"] = "\\e", ["-"] = "\\-", ["'"] = "\\(aq", ["`"] = "\\(ga", ['"'] = "\\(dq",
    ["^"] = "\\(ha", ["~"] = "\\(ti",
  }
  return (text:gsub("[\\%-'`\"^~]", escapes))
end

local function convert_code(code)
  return pandoc.RawInline("man", "\\fB" .. escape_literal(code.text) .. "\\fP")
end

local function convert_code_block(block)
  local text = ("\n" .. escape_literal(block.text):gsub("\t", "    ")):gsub("\n%.", "\n\\&.")
  return pandoc.RawBlock("man", ".IP \"\" 4\n.EX" .. text .. "\n.EE")
end

-- A terminal cannot follow a link to another page or section, so only the link text remains.
local function convert_link(link)
  if not link.target:match("^%a+://") then
    return link.content
  end
end

-- GitHub Markdown has no definition lists. The pages write one as a bullet list in which each
-- item is a paragraph with the term, followed by further blocks.
local function convert_tagged_list(list)
  local items = {}
  for _, blocks in ipairs(list.content) do
    if #blocks < 2 or blocks[1].t ~= "Para" then
      return nil
    end
    table.insert(items, { blocks[1].content, { { table.unpack(blocks, 2) } } })
  end
  return pandoc.DefinitionList(items)
end

-- Sets the width of each column so that the table fits the page. Without a width, tbl(1) wraps
-- even short cells.
local function set_column_widths(element)
  local simple = pandoc.utils.to_simple_table(element)
  local longest_cell, longest_word = {}, {}
  for _, row in ipairs({ simple.headers, table.unpack(simple.rows) }) do
    for i, cell in ipairs(row) do
      local text = pandoc.utils.stringify(cell)
      longest_cell[i] = math.max(longest_cell[i] or 1, #text)
      longest_word[i] = longest_word[i] or 1
      for word in text:gmatch("%S+") do
        longest_word[i] = math.max(longest_word[i], #word)
      end
    end
  end
  local spare, wanted = TABLE_COLUMNS - 3 * (#longest_cell - 1), 0
  for i = 1, #longest_cell do
    spare = spare - longest_word[i]
    wanted = wanted + longest_cell[i] - longest_word[i]
  end
  spare = math.min(math.max(spare, 0), wanted)
  for i = 1, #longest_cell do
    local extra = spare * (longest_cell[i] - longest_word[i]) / math.max(wanted, 1)
    -- Pandoc multiplies each relative width by 70 columns.
    simple.widths[i] = (longest_word[i] + math.floor(extra) + 0.01) / 70
  end
  -- On a terminal, groff 1.22 warns if a wrapped cell crosses an invisible page boundary.
  local reserve_lines = pandoc.RawBlock("man", ".if n .ne " .. 10 * (#simple.rows + 1))
  return { reserve_lines, pandoc.utils.from_simple_table(simple) }
end

-- Moves the title "NAME(SECTION)" to the page header, and writes the NAME section in the form
-- that whatis(1) parses.
local function convert_headings(document)
  local title = pandoc.utils.stringify(document.blocks:remove(1))
  local name, section = title:match("^(.+)%((%d)%)$")
  assert(name, "The page must start with the heading NAME(SECTION), but it starts with: " .. title)
  document.meta.name = pandoc.MetaString(name:upper())
  document.meta.section = pandoc.MetaString(section)
  local summary = pandoc.utils.stringify(document.blocks[2]):gsub(" %- ", " \\- ", 1)
  document.blocks[2] = pandoc.RawBlock("man", summary)
  for _, block in ipairs(document.blocks) do
    if block.t == "Header" then
      block.level = block.level - 1
    end
  end
  return document
end

return {
  { RawBlock = function() return {} end }, -- HTML comments mark the examples for the tests.
  { Pandoc = convert_headings, Table = set_column_widths, BulletList = convert_tagged_list },
  { Code = convert_code, CodeBlock = convert_code_block, Link = convert_link },
}
