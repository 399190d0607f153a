/**
 * engines.json, in the data directory of a cluster whose lists move between the engines, or did: which engine gets the writes. `migrate` and
 * the supervisor write it, and the supervisor reads it before a start with one engine.
 *
 * The settings in the stores cannot tell this: the store that was left never hears of the end of the double writes.
 */
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import type { Engine } from './engine-variables.js';
import type { Address } from './values.js';

export const ENGINES_FILE = 'engines.json';

/** The content of engines.json. */
export interface EnginesRecord {
  readonly clusterId: string;
  /** The engine whose answers devices get. */
  readonly serving: Engine;
  /** Whether `migrate serve` has ever chosen an engine. Until then, a cluster with both engines serves from the one that `--engine` names. */
  readonly isChosen: boolean;
  /** Whether the other engine gets all writes too. */
  readonly writesBoth: boolean;
  /** Nodes of the Cassandra. */
  readonly contactPoints: readonly Address[];
}

/** Null if there is no such file, or if an earlier cluster in the directory left it. @throws Error if it is damaged */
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

/** Replaces the whole file atomically. Several processes may do so at once. */
export function writeEnginesFile(directory: string, record: EnginesRecord): void {
  const file = path.join(directory, ENGINES_FILE);
  const next = `${file}.${process.pid}.next`;
  writeFileSync(next, `${JSON.stringify(record, null, 2)}\n`, { mode: 0o600, flush: true });
  renameSync(next, file);
}
