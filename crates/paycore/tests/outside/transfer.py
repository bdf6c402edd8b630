"""Makes a transfer over HTTPS. Arguments: URL, CA file, API key, JSON body."""

import json
import sys

import requests

url, ca, key, body = sys.argv[1:]
headers = {"Authorization": f"Bearer {key}", "Idempotency-Key": "python"}
response = requests.post(url, json=json.loads(body), headers=headers, verify=ca, timeout=60)
print(response.text)
response.raise_for_status()
