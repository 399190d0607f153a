import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { keySource } from './key-sources.js';

it.each(['utf8', 'utf16le'] as const)('reads a key file in %s with a byte order mark', async (encoding) => {
  const directory = mkdtempSync(path.join(tmpdir(), 'triptych-keys-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const file = path.join(directory, 'keys.json');
  writeFileSync(file, '\uFEFF{"keys":[]}', encoding);
  expect(await keySource(file, 'the keys').read()).toBe('{"keys":[]}');
});
