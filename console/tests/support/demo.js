// A real demo with a test clock, its command line, and a second gateway that checks API keys.

import { execFile, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';

export const home = mkdtempSync(join(tmpdir(), 'paycore-console-'));
mkdirSync(join(home, 'bin'));
symlinkSync(resolve(process.env.PAYCORE ?? '../target/debug/paycore'), join(home, 'bin/paycore'));
const env = { HOME: home, PATH: `${join(home, 'bin')}:${process.env.PATH}`, PAYCORE__CLUSTER__TOPOLOGY: join(home, 'data/cluster.toml') };

const children = [];
process.on('exit', () => children.forEach((child) => child.kill('SIGKILL')));

/** Starts a process, and waits for a line that matches. Its `output()` is all that it has written so far. */
export function start(words, stream, isReady, more = {}) {
  const child = spawn('paycore', words, { cwd: home, env: { ...env, ...more } });
  children.push(child);
  let output = '';
  return new Promise((ready, failed) => {
    for (const name of ['stdout', 'stderr']) {
      createInterface(child[name]).on('line', (line) => {
        output += `${line}\n`;
        if (name === stream && isReady.test(line)) ready({ child, output: () => output });
      });
    }
    child.on('error', failed);
    child.on('exit', () => {
      if (!child.killed) process.stderr.write(output);
      failed(new Error(`paycore ${words[0]} ended`));
    });
  });
}

export async function stopAll() {
  const running = children.filter((child) => child.exitCode === null && child.signalCode === null);
  await Promise.all(running.map((child) => child.kill('SIGKILL') && once(child, 'exit')));
  rmSync(home, { recursive: true, force: true });
}

const demo = await start(['demo', '--random-ports', '--test-clock=2027-01-15', '--data', 'data'], 'stdout', /^Ctrl-C/);
const screen = demo.output();

/** The first address that the demo prints is the console's. */
export const origin = /http:\/\/[\d.:]+/.exec(screen)[0];
env.PAYCORE__CLIENT__ENDPOINT = /--endpoint (\S+)/.exec(screen)[1];

/** Runs a line in a shell, and returns its output. */
export async function shell(line, more = {}) {
  const { stdout } = await promisify(execFile)('bash', ['-euo', 'pipefail', '-c', line], { cwd: home, env: { ...env, ...more } });
  return stdout.trim();
}

/** Calls the demo as its operator, or with a session. A call with a body is a POST. */
export async function api(path, body, session) {
  const headers = { 'Content-Type': 'application/json', 'Idempotency-Key': randomUUID(), 'Grpc-Timeout': '60S' };
  if (session) headers.Authorization = `Bearer ${session}`;
  const response = await fetch(`${origin}/v1/${path}`, body ? { method: 'POST', headers, body: JSON.stringify(body) } : {});
  if (!response.ok) throw new Error(`${path}: ${await response.text()}`);
  return response.json();
}

export const fen = (amount) => ({ amount, currency: 'CNY' });

/** Opens an account with an alias, and returns its name. */
export async function open(alias, opening) {
  const { resource } = await api('accounts', { currency_code: 'CNY', opening_balance: opening && fen(opening) });
  await api('aliases', { alias, account: resource });
  return resource;
}

// Below the ephemeral range, where any outgoing connection could take a port before its process listens, and above the Rust tests' ports.
const [PORT_FIRST, PORT_COUNT] = [32_000, 768];
let portsTried = process.pid * 16;

export async function freeAddress() {
  for (let left = PORT_COUNT; left > 0; left--) {
    const port = PORT_FIRST + (portsTried++ % PORT_COUNT);
    const server = createServer().listen(port, '127.0.0.1');
    if (await once(server, 'listening').catch(() => false)) {
      await once(server.close(), 'close');
      return `127.0.0.1:${port}`;
    }
  }
  throw new Error('no port is free');
}

let keyed;

/** A gateway with keys in front of the demo's nodes. Its `env` points the command line at it, as the operator. */
export const keyedGateway = () => (keyed ??= startKeyedGateway());

async function startKeyedGateway() {
  const rootKey = await shell('paycore keys new --tenant 0 --scope admin --name root --file keys.toml');
  const [grpc, http] = [await freeAddress(), await freeAddress()];
  await start(['gateway', '--keys', 'keys.toml', '--listen', grpc, '--http', http, '--admin', '127.0.0.1:0'], 'stderr', /"opened"/);
  return { origin: `http://${http}`, rootKey, env: { PAYCORE__CLIENT__ENDPOINT: `http://${grpc}`, PAYCORE_API_KEY: rootKey } };
}
