/** Global setup of the end-to-end tests: creates the data directory of the shared cluster, and removes it after the last file. */
import { mkdtempSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { TestProject } from 'vitest/node';

declare module 'vitest' {
  export interface ProvidedContext {
    sharedClusterDirectory: string;
  }
}

export function setup(project: TestProject): () => Promise<void> {
  const directory = mkdtempSync(path.join(tmpdir(), 'triptych-shared-'));
  project.provide('sharedClusterDirectory', directory);
  // Store nodes that are still exiting may write a last file.
  return () => rm(directory, { recursive: true, force: true, maxRetries: 10 });
}
