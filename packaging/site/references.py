"""Writes the references for C and Python as Markdown, from the public headers and from the package's docstrings."""
from __future__ import annotations

import importlib
import inspect
import re
import shutil
import sys
import textwrap
from pathlib import Path
from typing import Any, Iterator

BOILERPLATE = re.compile(r"^#ifdef __cplusplus\n(?s:.*?)\n#endif\n|^#(?:include|ifndef|endif|define \w+_H$).*", re.M)
DEFINED = re.compile(r"^(?:struct|enum) \w+(?= \{)|\bconclave_\w+(?=\)?\(|(?<=_t);)|(?<=^#define )\w+", re.M)
MARKUP = re.compile(r"(`[^`]*`|(?<= )\*\w[\w -]*\w\*)|[*_\[\]\\<]")  # code and emphasis are meant, the rest is not
MENTION = re.compile(r"(?<![\w/])(?:docs/[\w/-]+\.md(?:#[\w-]+)?|conclave/\w+\.h\b)")
CLASS_OR_FIELD = re.compile(r"^class .*|^    [a-z]\w*(?:: | = (?!_)).*", re.M)  # "name = _wrapper(...)" is a method
# For the other modules of the package.
INTERNAL = re.compile(r"Lease\.(?:begin|drop|end|is_inherited|loss|note_keys|taken)")


def link(mention: str) -> str:
    return f"[{mention}](/{'' if mention.startswith('docs/') else 'include/'}{mention})"


def fenced(language: str, code: str) -> str:
    """A block of code can contain no links, so they follow it."""
    links = ", ".join(map(link, dict.fromkeys(MENTION.findall(code))))
    return f"```{language}\n{code.rstrip()}\n```" + (links and f"\n\nSee {links}.")


def as_markdown(text: str) -> str:
    """Plain text stays text. Indented lines become a list or code, and a line like "name: ..." a paragraph."""
    parts = []
    for part in re.split(r"((?:^ {2,}.*\n?(?:\n(?= {2}))?)+)", text, flags=re.M):
        if re.match(r" {2,}[^ -]", part):
            parts.append(fenced("text", textwrap.dedent(part)))
        else:
            part = MARKUP.sub(lambda found: found[1] or f"&#{ord(found[0])};", textwrap.dedent(part))
            part = re.sub(r"(?<=\.\n)(?=[a-z](?:[a-z, ]|&#95;)*: )", "\n", part)
            parts.append(MENTION.sub(lambda found: link(found[0]), part).strip())
    return "\n\n".join(parts).strip()


def c_reference(name: str, header: str) -> Iterator[str]:
    """Each comment at the margin describes the declarations that follow it."""
    yield f"# {name}"
    text = BOILERPLATE.sub("", header)
    for comment, code in re.findall(r"^(?=.)((?://.*\n)*)((?:(?!//).+\n(?:\n(?= ))?)*)", text, re.M):
        if section := re.match(r"// -{4,} (.*)\n", comment):
            yield f"## {section[1][0].upper()}{section[1][1:]}"
            comment = comment[section.end() :]
        names = DEFINED.findall(re.sub(r"//.*", "", code))
        main = [each for each in names if not each.isupper() and each.removesuffix("_start") not in {*names} - {each}]
        if names:
            yield f"### `{'`, `'.join(main or names[:1])}`" + (" and others" if names[1:] and not main else "")
        elif not section and not text.startswith(comment):
            yield "---"  # the comment is not about the entry above
        yield as_markdown(re.sub(r"^// ?", "", comment, flags=re.M))
        if code:
            yield fenced("c", code)


def declaration(member: type) -> Iterator[str]:
    """The first line and the fields of a class, with their comments. A private base with fields comes first."""
    if member.__bases__[0].__name__ == "_" + member.__name__:
        yield from (*declaration(member.__bases__[0]), "")
    yield from CLASS_OR_FIELD.findall(re.sub(r'""".*?"""', "", inspect.getsource(member), flags=re.S))


def python_entry(level: int, name: str, member: Any) -> Iterator[str]:
    yield f"{'#' * level} `{name}`"
    # Only the package creates objects of the other classes.
    described = member.__init__ if name in ("Client", "Guard") else getattr(member, "fget", member)
    if inspect.isclass(described):
        yield fenced("python", "\n".join(declaration(member)))
    else:
        signature = re.sub(r"(?<=\()self(?:: [^,)]*)?(?:, /)?(?:, )?", "", str(inspect.signature(described)))
        signature = re.sub(r"(?<=: )'([^']*)'|(?<=-> )'([^']*)'", r"\1\2", signature)
        if isinstance(member, property):
            signature = signature.replace("() ->", ":")
        if len(signature) > 60:
            signature = re.sub(r"(?<=\()(?=\w+:|\*)|(?<=,) (?=\**\w+[:=]|\*,|/)", "\n    ", signature)
        yield fenced("python", "async " * inspect.iscoroutinefunction(described) + name + signature)
    for text in dict.fromkeys(each.__doc__ or "" for each in (member, described)):
        if not text.startswith(name + "("):  # what Python makes up for a class without a docstring
            yield as_markdown(re.sub(r"(?<=\S)\n +", " ", inspect.cleandoc(text)))


def python_reference(module: Any) -> Iterator[str]:
    yield from (f"# Python: {module.__name__}", as_markdown(inspect.getdoc(module) or ""))
    for name, member in sorted(vars(module).items(), key=lambda item: (item[0] != "Client", item[0])):
        if name in module.__all__ and not inspect.ismodule(member):
            yield from python_entry(2, name, member)
            for part, value in inspect.getmembers(member):
                is_method = isinstance(value, property) or inspect.isfunction(value)
                if is_method and not part.startswith("_") and not INTERNAL.fullmatch(f"{name}.{part}"):
                    yield from python_entry(3, f"{name}.{part}", value)
    if module.__name__ == "conclave":
        code = "".join(map(inspect.getsource, (module._values, module._connection, module._grants, module._steps)))
        yield "## Types in signatures"
        yield fenced("python", "\n".join(re.findall(r"^\w+ = (?:(?:Literal|Callable)\[|.* \| ).*", code, re.M)))


def references(root: Path, build: Path, scratch: Path) -> Iterator[tuple[str, str]]:
    """The path of each header or module in the repository, and its page."""
    for header in [root / "include/conclave.h", *sorted(root.glob("include/conclave/*.h"))]:
        parts = c_reference(f"C: {header.relative_to(root / 'include')}", header.read_text(encoding="utf-8"))
        yield str(header.relative_to(root)), "\n\n".join(filter(None, parts))
    shutil.copytree(root / "bindings/python/conclave", scratch / "conclave")
    shutil.copy(build / "python/_conclave.so", scratch / "conclave")
    sys.path.insert(0, str(scratch))
    for file, module in (("__init__", "conclave"), ("aio", "conclave.aio"), ("txn", "conclave.txn")):
        page = "\n\n".join(filter(None, python_reference(importlib.import_module(module))))
        hold = r"AsyncHold[\1]" if file == "aio" else r"Hold[\1]"  # for the type variables of the clients' base
        yield f"bindings/python/conclave/{file}.py", re.sub(r"(Token|Lease)Hold", hold, page)
