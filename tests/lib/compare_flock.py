#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Run the same command lines through flock(1) and `ringfence lock`, and compare the results.

    compare_flock.py RINGFENCE POOL DIRECTORY

RINGFENCE_SOCKET selects the daemon. Each case is a function that returns what a user can observe.
"""
import os
import pty
import select
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

LIMIT_S = 30 * int(os.environ.get("RF_LIMIT_FACTOR", "1"))
# A child that survives its parent, and writes the file `done` after a line arrives in the FIFO `go`.
CHILD = "(read line <go; echo complete >done) >/dev/null 2>&1 &"
# A program that prints each signal, and exits after a line of input.
REPORTER = """
import signal, sys
wanted = {signal.SIGINT, signal.SIGQUIT, signal.SIGTERM, signal.SIGHUP}
signal.pthread_sigmask(signal.SIG_BLOCK, wanted)
print("ready", flush=True)
info = signal.sigwaitinfo(wanted)
print("got", info.si_signo, "from", "kernel" if info.si_code > 0 else "process", flush=True)
print("again", signal.sigtimedwait(wanted, 0.1), flush=True)
"""


@dataclass
class Locker:
    program: list[str]
    lock: list[str]

    def line(self, *words: str) -> list[str]:
        """Build a command line in which the word LOCK stands for the operands that name the lock."""
        return self.program + [part for word in words for part in (self.lock if word == "LOCK" else [word])]

    def run(self, *words: str, before: tuple[str, ...] = ()) -> tuple[int, str, bool]:
        result = subprocess.run([*before, *self.line(*words)], input="input\n", capture_output=True, text=True,
                                timeout=LIMIT_S, check=False)
        return result.returncode, result.stdout, bool(result.stderr)

    def is_free(self) -> bool:
        return self.run("-n", "LOCK", "true")[0] == 0

    @contextmanager
    def held(self, *options: str) -> Iterator[None]:
        with subprocess.Popen(self.line(*options, "LOCK", "sh", "-c", "echo; cat"), stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE) as holder:
            assert holder.stdout and holder.stdout.readline()
            yield


class Terminal:
    """An interactive bash with job control on a pseudoterminal."""

    def __init__(self) -> None:
        self.pid, self.fd = pty.fork()
        if not self.pid:
            for number in (signal.SIGINT, signal.SIGQUIT, signal.SIGTSTP, signal.SIGTTIN):
                signal.signal(number, signal.SIG_DFL)
            os.execvpe("bash", ["bash", "--norc", "--noediting", "+o", "history", "-i"], os.environ | {"PS1": "PROMPT"})
        self.unread = ""
        self.type("", "PROMPT")
        self.type("stty -echo\n", "PROMPT")

    def type(self, keys: str, until: str) -> str:
        """Send keys, and return the output before the next occurrence of `until`."""
        os.write(self.fd, keys.encode())
        while until not in self.unread:
            assert select.select([self.fd], [], [], LIMIT_S)[0], f"no {until!r} in {self.unread!r}"
            self.unread += os.read(self.fd, 4096).decode()
        output, self.unread = self.unread.split(until, 1)
        return output.strip()

    def close(self) -> None:
        os.close(self.fd)
        os.waitpid(self.pid, 0)


def wait_until(condition: Callable[[], bool]) -> None:
    deadline = time.monotonic() + LIMIT_S
    while not condition():
        assert time.monotonic() < deadline, "timed out"
        time.sleep(0.01)


def free_lock(locker: Locker) -> object:
    lines = [
        ["LOCK", "echo", "-n", "-v", "--help", "--", "-w", "--wait", "1"], ["LOCK", "cat"],
        ["LOCK", "sh", "-c", "echo out; echo err >&2; exit 7"], ["LOCK", "sh", "-c", "kill -TERM $$"],
        ["LOCK", "sh", "-c", "kill -KILL $$"], ["LOCK", "./missing"], ["LOCK", "/"],
        ["LOCK", "-c", "echo $0 a  b; exit 3"], ["LOCK", "--command", "echo a"], ["LOCK", "-c"],
        ["LOCK", "-c", "echo a", "b"], ["-E", "256", "LOCK", "true"], ["-o", "-F", "LOCK", "true"],
        ["-Z", "LOCK", "true"], ["-xnE9", "LOCK", "true"], ["--exclusive", "--no-fork", "LOCK", "echo", "a"],
        ["--wait", "5", "LOCK", "echo", "a"], ["--wait=5", "--close", "LOCK", "-c", "echo a"],
    ]
    return [(line, locker.run(*line)) for line in lines]


def held_lock(locker: Locker) -> object:
    options = ["-n", "--nb", "--nonblock", "-w 0", "-w .01", "--timeout 0.01", "--wait 0.01", "-n -w 100", "-n -E 0",
               "-w0.01 --conflict-exit-code=9", "-s -n", "--shared -w 5", "-s -x -n", "-e -s -n"]
    with locker.held("-s"):
        return [(words, locker.run(*words.split(), "LOCK", "echo", "ran")) for words in options]


def default_waits(locker: Locker) -> object:
    with locker.held():
        waiter = subprocess.Popen(locker.line("LOCK", "echo", "ran"), stdout=subprocess.PIPE)
        killed = subprocess.Popen(locker.line("LOCK", "echo", "ran"))
        locker.run("-w", "0.2", "LOCK", "true")
        killed.terminate()
        states = waiter.poll(), killed.wait(LIMIT_S)
    return states, waiter.communicate(timeout=LIMIT_S), waiter.returncode


def children(locker: Locker) -> object:
    seen: list[object] = []
    for option in ("-x", "-o"):
        seen += [locker.run(option, "LOCK", "sh", "-c", CHILD + " exit 5"), locker.is_free()]
        Path("go").write_text("\n")
        wait_until(lambda: locker.is_free() and Path("done").exists() and Path("done").read_text() == "complete\n")
        Path("done").unlink()
    return seen


def inherited_signal_state(locker: Locker) -> object:
    return [locker.run("LOCK", "grep", "-E", "^Sig(Blk|Ign)", "/proc/self/status", before=("env", option))
            for option in ("--ignore-signal=HUP,INT,PIPE", "--block-signal=USR1", "--ignore-signal=CHLD")]


def group_signal(locker: Locker) -> object:
    """-F makes flock's exit status that of the command, which handles the signal."""
    with subprocess.Popen(locker.line("-F", "LOCK", sys.executable, "reporter.py"), stdout=subprocess.PIPE,
                          start_new_session=True) as job:
        assert job.stdout and job.stdout.readline()
        os.killpg(job.pid, signal.SIGTERM)
        return job.stdout.read(), job.wait()


def terminal(locker: Locker) -> object:
    shell, prefix = Terminal(), " ".join(locker.line("-F", "LOCK"))
    # The command must not fork. A shell cannot stop while the child of its vfork() is stopped.
    shell.type(f"{prefix} sh -c 'echo ready; read line </dev/tty; echo $line $?' | cat\n", "ready")
    seen = ["Stopped" in shell.type("\x1a", "PROMPT"), locker.is_free(), shell.type("fg >/dev/null\ntyped\n", "PROMPT")]
    shell.type(f"{prefix} {sys.executable} reporter.py\n", "ready")
    seen.append(shell.type("\x03", "PROMPT"))
    shell.type(f"bash -c '{prefix} sh -c \"echo ready; exec sleep 100\"; echo continued'\n", "ready")
    seen += [shell.type("\x03", "PROMPT"), shell.type("echo $?\n", "PROMPT")]
    shell.type(f"exec {prefix} sh -c 'echo ready; exec sleep 100'\n", "ready")
    shell.close()
    wait_until(locker.is_free)
    return seen


def main() -> int:
    ringfence, pool, directory = sys.argv[1:]
    os.chdir(directory)
    os.mkfifo("go")
    Path("reporter.py").write_text(REPORTER)
    failures = 0
    for case in (free_lock, held_lock, default_waits, children, inherited_signal_state, group_signal, terminal):
        expected = case(Locker(["flock"], [case.__name__]))
        actual = case(Locker([ringfence, "lock"], [pool, case.__name__]))
        failures += expected != actual
        print(f"{case.__name__}: {expected}" + ("" if expected == actual else f"\n  DIFFERS: {actual}"))
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
