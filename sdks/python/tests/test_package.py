"""The installed wheel."""

import subprocess
import sys
import tempfile
import unittest
from importlib.metadata import distribution
from pathlib import Path

import paycore


class PackageTest(unittest.TestCase):
    def test_grpc_stubs_can_be_imported_beside_the_sdk(self):
        with tempfile.TemporaryDirectory() as project:
            # protoc's layout, which has no `__init__.py`.
            Path(project, "paycore/v1").mkdir(parents=True)
            Path(project, "paycore/v1/payments_pb2.py").touch()
            Path(project, "main.py").write_text("from paycore.v1 import payments_pb2\nfrom paycore import Client")
            result = subprocess.run([sys.executable, Path(project, "main.py")], capture_output=True, text=True)
        self.assertEqual(result.returncode, 0, result.stderr)

    def test_it_has_a_readme_a_licence_and_field_comments(self):
        wheel = distribution("paycore")
        self.assertIn("import paycore", wheel.read_text("METADATA"))
        self.assertIn("Apache License", wheel.read_text("licenses/LICENSE"))
        self.assertRegex(Path(paycore.models.__file__).read_text(), r'retryable: bool\s+"""\s*\w')

    def test_the_constants_are_the_strings_of_the_api(self):
        for code in ["INSUFFICIENT", "UNAUTHENTICATED", "NO_LEADER", "OUTCOME_UNKNOWN"]:
            self.assertEqual(paycore.ErrorCode[code], code)
        self.assertEqual(str(paycore.EventType.SCORE_APPEAL_REJECTED), "paycore.score.appeal_rejected.v1")
