"""A plugin for pytest. Each example in the tests of etcd3 starts etcdctl, so the usual hundred take minutes."""
from hypothesis import settings

settings.register_profile("few", max_examples=10)
settings.load_profile("few")
