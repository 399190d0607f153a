import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { ENGINES_FILE, type EnginesRecord, readEnginesFile, writeEnginesFile } from './engines-file.js';

const RECORD: EnginesRecord = { clusterId: 'c', serving: 'cassandra', isChosen: true, writesBoth: false, contactPoints: [] };

function scratch(): string {
  const directory = fs.mkdtempSync(path.join(tmpdir(), 'triptych-engines-'));
  onTestFinished(() => fs.rmSync(directory, { recursive: true }));
  return directory;
}

it('syncs the directory after it has replaced the file, so that a power loss cannot bring back the old engine', () => {
  const directory = scratch();
  const durable: unknown[] = [];
  const sync = vi.spyOn(fs, 'fsyncSync').mockImplementation((descriptor) => {
    if (fs.fstatSync(descriptor).ino === fs.statSync(directory).ino) durable.push(readEnginesFile(directory, 'c'));
  });
  syncBuiltinESMExports();
  onTestFinished(() => {
    sync.mockRestore();
    syncBuiltinESMExports();
  });
  writeEnginesFile(directory, RECORD);
  expect(durable).toEqual([RECORD]);
});

it('leaves the unfinished file of a concurrent writer alone', () => {
  const directory = scratch();
  const others = [`${ENGINES_FILE}.next`, `${ENGINES_FILE}.${process.pid + 1}.next`];
  for (const name of others) fs.writeFileSync(path.join(directory, name), '{');
  writeEnginesFile(directory, RECORD);
  expect(fs.readdirSync(directory).toSorted()).toEqual([ENGINES_FILE, ...others].toSorted());
});
