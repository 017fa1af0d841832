"""Configuration files, as a test's changes to the usual settings."""


def merged(*texts):
    """Each text is a part of an INI file that begins with a section. A later value replaces an earlier one."""
    sections = {}
    for text in texts:
        section = None
        for line in map(str.strip, text.splitlines()):
            if line.startswith("["):
                section = sections.setdefault(line, {})
            elif line and line[0] not in "#;":
                assert section is not None, f"`{line}` is in no section"
                section[line.partition("=")[0].strip()] = line
    return "".join(f"{line}\n" for name, lines in sections.items() for line in (name, *lines.values()))
