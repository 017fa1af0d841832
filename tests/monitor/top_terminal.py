"""`conclave top` in a small terminal: it fits, ends with q or Ctrl-C, and leaves the terminal as it was.

    top_terminal.py CONCLAVE
"""
import fcntl
import os
import pty
import struct
import sys
import termios

ROWS = 6

for key in b"q", b"\x03":
    child, terminal = pty.fork()
    if child == 0:
        fcntl.ioctl(0, termios.TIOCSWINSZ, struct.pack("4H", ROWS, 40, 0, 0))
        os.execve(sys.argv[1], ["conclave", "top", "--timeout", "60s"], {**os.environ, "TERM": "xterm"})
    shown = b""
    while b"too small" not in shown:
        shown += os.read(terminal, 4096)
    screen = shown.split(b"too small")[0].split(b"\x1b[H")[-1]
    assert b"Cluster 0x" in screen and screen.count(b"\n") == ROWS - 1, screen
    os.write(terminal, key)
    assert os.waitpid(child, 0)[1] == 0
    wanted = termios.ECHO | termios.ICANON
    assert termios.tcgetattr(terminal)[3] & wanted == wanted
