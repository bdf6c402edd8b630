"""Which changes to a Java package break its pins."""

import subprocess
import tempfile
import unittest
from pathlib import Path

from released.describe_java import describe
from released.pins import Pins, breaks, pins_of

RELEASED = """
public class Sdk implements AutoCloseable, Hidden {
  public static final int LIMIT = 1;
  public int pay(java.util.List<String> to) { return 0; }
  public void close() {}
  void retry() {}
  public interface Signer { void sign(); }
  public record Event(String id) {}
  public abstract static sealed class Failure {}
  public static final class Refused extends Failure {}
}
interface Hidden {}
"""

# The released text, what replaces it, and one of the breaks. A harmless change has none.
CHANGES = [
    ("void retry() {}", "public void refund() {}", None),
    ("<String> to", "<String> payees", None),
    (", Hidden", "", None),
    ("void sign();", "void sign(); default void reset() {}", None),
    ("int pay", "int send", "`Sdk.pay(java.util.List<java.lang.String>)` is gone"),
    ("List<String>", "List<Long>", "`Sdk.pay(java.util.List<java.lang.String>)` is gone"),
    ("int pay", "long pay", "`Sdk.pay(java.util.List<java.lang.String>)` has lost `returns int`"),
    ("close()", "close() throws Exception", "`Sdk.close()` has lost `throws nothing`"),
    ("LIMIT = 1", "LIMIT = 2", "`Sdk.LIMIT` has lost `value int 1`"),
    ("AutoCloseable, ", "", "`Sdk` has lost `is a java.lang.AutoCloseable`"),
    ("public class", "public final class", "`Sdk` has lost `extensible`"),
    ("void sign();", "void sign(); void reset();", "`Sdk$Signer` now requires reset()"),
    ("String id", "String id, int size", "`Sdk$Event.new(java.lang.String)` is gone"),
    ("void retry()", "final class Late extends Failure", "`Sdk$Failure` now requires a case for Sdk$Late"),
]


def pins_of_each(sources: list[str]) -> list[Pins]:
    """Each source gets a package of its own, so that the compiler starts only once."""
    with tempfile.TemporaryDirectory() as folder:
        files = [Path(folder, f"v{number}", "Sdk.java") for number in range(len(sources))]
        for file, source in zip(files, sources, strict=True):
            file.parent.mkdir()
            file.write_text(f"package {file.parent.name};{source}")
        subprocess.run(["javac", "-J-XX:TieredStopAtLevel=1", *files], check=True)
        pins = pins_of(describe(Path(folder)))
    return [
        {
            name.replace(package, ""): {fact.replace(package, "") for fact in facts}
            for name, facts in pins.items()
            if name.startswith(package)
        }
        for package in (f"{file.parent.name}." for file in files)
    ]


class Changes(unittest.TestCase):
    def test_only_changes_that_a_program_can_notice_fail(self) -> None:
        released, *changed = pins_of_each([RELEASED, *(RELEASED.replace(old, new) for old, new, _ in CHANGES)])
        for (old, new, message), current in zip(CHANGES, changed, strict=True):
            with self.subTest(old=old, new=new):
                self.assertIn(old, RELEASED)
                if message:
                    self.assertIn(message, breaks(released, current))
                else:
                    self.assertEqual(breaks(released, current), [])
