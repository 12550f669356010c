/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Controls the terminal for `ringfence watch`, and restores its mode when the program exits,
 * receives a signal or crashes. The signal handlers use only async-signal-safe functions.
 */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <termios.h>
#include <unistd.h>

#include "watch.h"

#define ENTER_ALT_SCREEN "\033[?1049h\033[?25l"
#define LEAVE_ALT_SCREEN "\033[?25h\033[?1049l"

static const int fatal_signals[] = {SIGINT,  SIGTERM, SIGHUP, SIGQUIT, SIGPIPE,
				    SIGABRT, SIGSEGV, SIGBUS, SIGFPE,  SIGILL};
static struct termios saved_termios;
static volatile sig_atomic_t is_raw_mode;

static void enter_raw_mode(void)
{
	struct termios t = saved_termios;

	t.c_lflag &= ~(tcflag_t)(ICANON | ECHO);
	t.c_cc[VMIN] = 0;
	t.c_cc[VTIME] = 0;
	is_raw_mode = 1;
	tcsetattr(STDIN_FILENO, TCSANOW, &t);
	(void)!write(STDOUT_FILENO, ENTER_ALT_SCREEN, sizeof(ENTER_ALT_SCREEN) - 1);
}

static void leave_raw_mode(void)
{
	if (!is_raw_mode)
		return;
	is_raw_mode = 0;
	(void)!write(STDOUT_FILENO, LEAVE_ALT_SCREEN, sizeof(LEAVE_ALT_SCREEN) - 1);
	tcsetattr(STDIN_FILENO, TCSANOW, &saved_termios);
}

static void on_terminal_stop(int sig);

/*
 * Installs a handler with SA_RESTART, because stdio treats an interrupted write as an output
 * error. A signal still interrupts poll(), which is never restarted (signal(7)).
 */
static void set_signal_handler(int sig, void (*handler)(int), int flags)
{
	struct sigaction a = {.sa_handler = handler, .sa_flags = flags | SA_RESTART};

	sigaction(sig, &a, NULL);
}

/*
 * Restores the terminal and raises the signal again. SA_RESETHAND has reinstated the default
 * action, so the parent process sees the signal as the cause of the exit.
 */
static void on_fatal_signal(int sig)
{
	leave_raw_mode();
	raise(sig);
}

static void on_terminal_stop(int sig)
{
	int error = errno;

	leave_raw_mode();
	raise(sig);
	/*
	 * Execution continues at this point when the stopped process is resumed, for example
	 * with `fg`.
	 */
	set_signal_handler(SIGTSTP, on_terminal_stop, SA_RESETHAND | SA_NODEFER);
	enter_raw_mode();
	errno = error;
}

static void on_terminal_resize(int sig)
{
	(void)sig; /* SIGWINCH only needs to interrupt poll(), which causes a redraw. */
}

int screen_begin(void)
{
	size_t i;

	if (tcgetattr(STDIN_FILENO, &saved_termios))
		return -errno;
	for (i = 0; i < sizeof(fatal_signals) / sizeof(fatal_signals[0]); i++)
		set_signal_handler(fatal_signals[i], on_fatal_signal,
				   (int)(SA_RESETHAND | SA_NODEFER));
	set_signal_handler(SIGTSTP, on_terminal_stop, (int)(SA_RESETHAND | SA_NODEFER));
	set_signal_handler(SIGWINCH, on_terminal_resize, 0);
	atexit(leave_raw_mode);
	enter_raw_mode();
	return 0;
}

void screen_end(void)
{
	leave_raw_mode();
}

/*
 * Waits up to `ms` for a byte of input. Returns the byte, 0 on timeout, or -1 if the terminal
 * is closed.
 */
static int read_terminal_byte(uint32_t ms)
{
	struct pollfd p = {.fd = STDIN_FILENO, .events = POLLIN};
	unsigned char c;
	ssize_t n;

	if (poll(&p, 1, (int)ms) <= 0)
		return 0;
	n = read(STDIN_FILENO, &c, 1);
	if (n == 1)
		return c;
	return n < 0 && (errno == EINTR || errno == EAGAIN) ? 0 : -1;
}

int screen_read_key(uint32_t ms)
{
	int c = read_terminal_byte(ms);

	if (c != '\033')
		return c;
	/*
	 * The escape sequence of an arrow key arrives without delay. The Escape key alone is
	 * ignored.
	 */
	if (read_terminal_byte(20) != '[')
		return 0;
	c = read_terminal_byte(20);
	return c == 'A' ? 'k' : c == 'B' ? 'j' : 0;
}

static void get_terminal_size(unsigned *rows, unsigned *cols)
{
	struct winsize w;

	*rows = 24;
	*cols = 80;
	if (!ioctl(STDOUT_FILENO, TIOCGWINSZ, &w) && w.ws_row && w.ws_col) {
		*rows = w.ws_row;
		*cols = w.ws_col;
	}
}

/* Returns the length in bytes of the first `cols` UTF-8 characters of a line. */
static size_t cropped_length(const char *line, size_t len, unsigned cols)
{
	size_t i;
	unsigned n = 0;

	for (i = 0; i < len; i++)
		if (((unsigned char)line[i] & 0xc0) != 0x80 && ++n > cols)
			break;
	return i;
}

unsigned screen_show(const char *text, unsigned top)
{
	unsigned rows, cols, row = 0, line = 0;
	const char *end;

	get_terminal_size(&rows, &cols);
	fputs("\033[H", stdout);
	for (; *text && row + 1 < rows; text = *end ? end + 1 : end, line++) {
		end = strchrnul(text, '\n');
		/* The first line is the header and does not scroll. */
		if (line && line <= top)
			continue;
		fwrite(text, 1, cropped_length(text, (size_t)(end - text), cols), stdout);
		fputs("\033[K\r\n", stdout);
		row++;
	}
	fputs("\033[J", stdout);
	fflush(stdout);
	return rows - 1;
}
