/** Global setup for tests with real processes. Creates a directory that all files share, and removes it after the last file. */
import { mkdtempSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { TestProject } from 'vitest/node';

declare module 'vitest' {
  export interface ProvidedContext {
    runDirectory: string;
  }
}

export function setup(project: TestProject): () => Promise<void> {
  const directory = mkdtempSync(path.join(tmpdir(), 'triptych-run-'));
  project.provide('runDirectory', directory);
  // Store nodes that are still exiting may write a last file.
  return () => rm(directory, { recursive: true, force: true, maxRetries: 10 });
}
