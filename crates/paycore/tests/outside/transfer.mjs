// Makes a transfer over HTTPS. Arguments: URL, API key, JSON body. NODE_EXTRA_CA_CERTS names the CA file.
const [url, key, body] = process.argv.slice(2);
const headers = { Authorization: `Bearer ${key}`, "Idempotency-Key": "node", "Content-Type": "application/json" };
const response = await fetch(url, { method: "POST", headers, body });
console.log(await response.text());
process.exitCode = response.ok ? 0 : 1;
