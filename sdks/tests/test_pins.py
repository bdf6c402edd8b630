"""What the comparison with a released SDK allows and what it refuses."""

import unittest

from released.pins import breaks, pins_of


def members(text):
    pairs = (member.split() for member in text.split(", "))
    return [{"name": name.rstrip("?"), "type": kind, "required": "?" not in name} for name, kind in pairs]


def sdk(method="pay", parameters="body Pay", request="to str, memo? str", response="id str", states=("open",)):
    return pins_of(
        {
            method: {"parameters": members(parameters), "returns": "list[Paid]"},
            "Pay": {"fields": members(request)},
            "Paid": {"fields": members(response)},
            "State": {"facts": states},
        }
    )


class Rules(unittest.TestCase):
    def test_additions_and_looser_requests_pass(self):
        for current in [
            sdk(parameters="body Pay, timeout? int"),
            sdk(request="to? str, memo? str, card? str"),
            sdk(response="id str, fee int"),
            sdk(states=("open", "closed")),
            sdk() | sdk(method="refund"),
        ]:
            self.assertEqual(breaks(sdk(), current), [])

    def test_removals_changes_and_new_requirements_fail(self):
        for current, message in [
            (sdk(method="send"), "`pay` is gone"),
            (sdk(parameters="payment? Pay"), "`pay` has lost `body Pay`"),
            (sdk(parameters="body Pay, timeout int"), "`pay` now requires timeout"),
            (sdk(request="to int, memo? str"), "`Pay` has lost `to str`"),
            (sdk(request="to str, memo str"), "`Pay` now requires memo"),
            (sdk(response="id? str"), "`Paid` has lost `always id`"),
            (sdk(states=("active",)), "`State` has lost `open`"),
        ]:
            self.assertEqual(breaks(sdk(), current), [message])
