"""A plugin of pytest that lets the tests of tooz 8 run with Python 3.15. Later releases have no driver for Consul."""

import multiprocessing

import tooz

# They raise it without a message, to skip a test.
tooz.NotImplemented.__init__ = Exception.__init__
# Each test removes its temporary directory, which would have the socket of a fork server.
multiprocessing.set_start_method("fork")
