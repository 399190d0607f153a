import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { replaceFile, replaceFileInBackground } from './replace-file.js';

it.each([replaceFile, replaceFileInBackground])(
  '%o writes a private file, also after an interrupted attempt',
  async (replace) => {
    const directory = mkdtempSync(path.join(tmpdir(), 'triptych-replace-'));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    const file = path.join(directory, 'key');
    writeFileSync(file, 'old');
    writeFileSync(`${file}.next`, 'half', { mode: 0o644 });
    await replace(file, 'new');
    expect([readdirSync(directory), readFileSync(file, 'utf8'), statSync(file).mode & 0o777]).toEqual([['key'], 'new', 0o600]);
  },
);
