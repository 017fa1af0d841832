"""Refuses the project's former private words, in names, comments, messages and the manual."""
import re

from .exempt import matches

RETIRED = {
    "bids?|bidders?": "reservation",
    "births?": "cluster UID",
    "borrowers?": "joiner",
    "census|tall(?:y|ies)": "count",
    "chores?": "task",
    "doors?": "workload, protocol or login",
    "feeders?": "syncer",
    "founders?": "seed node",
    "judg(?:e[sd]?|ing|ements?)": "check or evaluate",
    "lanes?": "queue",
    "lenders?": "donor",
    "liars?": "faulty node, or adversary in tests",
    "(?<!half )life|lives": "run, or lifetime",
    "loans?": "state transfer",
    "mend(?:s|ed|ing)?": "repair",
    "notary": "signer",
    "(?:im)?patien(?:ce|t|tly)": "timeout, or pausable lease",
    "roll calls?": "hello exchange",
    "rush|torrents?": "flood or load",
    "salvag(?:e[sd]?|ing)": "recovery",
    "seats?": "slot",
    "shelf|shelve[sd]?": "cache",
    "straight": "fast path, or directly",
    "trains?": "GSO batch",
    "(?<! in )(?<! to )(?<!take )(?<!takes )(?<!taking )turns?(?! (?:\\w+ ){0,3}(?:on|off)\\b| (?:in)?to\\b| out\\b)": (
        "slot, queue, time slice or tenure"
    ),
    "upkeep": "maintenance",
    "(?<!infiniband )(?<!http )verbs?": "subcommand",
    "wish(?:e[sd])?": "acquire flag, or view-change vote",
    "witness(?:e[sd])?": "weak quorum, rollback detection or canary",
}
# Users know these names, so they stay. A plain word counts as such a name only in quotes, as a field or as a setting.
RELEASED_WORDS = "bids?|birth|doors|founder|lives|loan|mend|patience|trains?|turn|Verb|wish|wishes"
RELEASED = re.compile(
    r"\w*(?:bids_failed|bids_total|drop_birth|wait_birth|loans_(?:taken|failed|given|refused)|trains_(?:lost|refused)"
    r"|mends_(?:asked|answered|refused)|patience_us|redis_tally_failures|turns_yielded|wish_kib)\w*"
    r"|CONCLAVE_TRAINS|CLUSTER_PATIENCE|--patience|extra-liar|uint64_t birth;"
    rf"|(?:[\"'`.]|->|\] )(?:{RELEASED_WORDS})\b(?![ -]\w)|\b(?:trains|turn) = "
)
KEPT = {  # a word that these files must keep
    "birth": ["tools/dissector/*.lua"],  # names in display filters
    "mend": ["tools/dissector/*"],
    "seat": ["tools/dissector/generate.py", "tests/dissector/test_frames.py", "docs/reference/wireshark.md"],
    "verb": ["*/consul/*"],  # Consul's own word
    "loan": ["gateway/core/transfer/state_transfer.c", "tests/gateway/several/internal_keys.sh"],  # a label; an output
    "bid": ["tests/gateway/several/internal_keys.sh"],
    "liars": ["tests/sim/sim_bft.c"],  # in a text that is part of each run's hash
}
PATTERN = re.compile("|".join(rf"\b({words})\b" for words in RETIRED))


def as_words(line):
    """In lower case, and with names split into their words."""
    return re.sub(r"[_-]|(?<=[a-z])(?=[A-Z])", " ", RELEASED.sub("", line)).lower()


def retired_words(tree):
    advice = list(RETIRED.values())
    for path in tree.exempt.covered("words", tree.chosen):
        for number, line in enumerate([path, *tree.text(path).split("\n")]):
            for found in PATTERN.finditer(f" {as_words(line)}"):
                if not matches(path, KEPT.get(found[0], [])):
                    place = f"{path}:{number}" if number else path
                    yield f"{place}: '{found[0]}' is retired: say {advice[found.lastindex - 1]}"
