/**
 * engines.json records which engines receive writes. It exists in the data directory of a local cluster that is migrating or has
 * migrated. `triptych migrate` and the supervisor write it, and the supervisor reads it before starting with a single engine.
 *
 * The runtime settings cannot serve this purpose, because the abandoned store never learns that dual writes have ended.
 */
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { replaceFile } from '@app/files';
import type { Engine } from './engine-variables.js';
import type { Address } from './values.js';

export const ENGINES_FILE = 'engines.json';

export interface EnginesRecord {
  readonly clusterId: string;
  /** The engine that serves client requests. */
  readonly serving: Engine;
  /** Whether `triptych migrate serve` has ever chosen an engine. Until it has, `--engine` determines the serving engine. */
  readonly isChosen: boolean;
  /** Whether the other engine also receives all writes. */
  readonly writesBoth: boolean;
  /** The Cassandra nodes. */
  readonly contactPoints: readonly Address[];
}

/**
 * Returns null if the file does not exist or belongs to an earlier cluster in this directory.
 * @throws Error if the file is damaged
 */
export function readEnginesFile(directory: string, clusterId: string): EnginesRecord | null {
  const file = path.join(directory, ENGINES_FILE);
  if (!existsSync(file)) return null;
  const record = parse(readFileSync(file, 'utf8'));
  if ((record?.serving !== 'triptych' && record?.serving !== 'cassandra') || !Array.isArray(record.contactPoints)) {
    throw new Error(`${file} is damaged: delete it, and start the cluster with the engine that has the current lists`);
  }
  return record.clusterId === clusterId ? (record as EnginesRecord) : null;
}

function parse(text: string): Partial<EnginesRecord> | null {
  try {
    return JSON.parse(text) as Partial<EnginesRecord> | null;
  } catch {
    return null;
  }
}

/** Replaces the file atomically and durably. Several processes may call this concurrently. */
export function writeEnginesFile(directory: string, record: EnginesRecord): void {
  const file = path.join(directory, ENGINES_FILE);
  replaceFile(file, `${JSON.stringify(record, null, 2)}\n`, 0o600, `${file}.${process.pid}.next`);
}
