/** Keeps a node's records of its cluster's backups (core/backup/history-record.ts) in a file that earlier releases ignore. */
import fs from 'node:fs';
import path from 'node:path';
import type { HistoryRecord } from '@app/contracts';
import { defer, type Observable, of } from 'rxjs';
import { replaceFile } from '@app/files';
import { type NodeHistory, withHistories } from '../core/backup/history-record.js';
import type { MarkedNode } from '../node/backup/backup-state.js';
import { lastBackupMs } from '../node/backup/last-backup.js';
import { isHistory } from '../node/input/node-requests.js';
import { readRestorePoint } from './restore-point-file.js';

const FILE = 'backups.json';

/** Storage for the records that outlives the replacement of every node. */
export interface SharedMemory {
  readonly records: () => readonly HistoryRecord[];
  readonly write: (records: readonly HistoryRecord[]) => Promise<void>;
  readonly restoredFrom: () => string | undefined;
}

interface Saved {
  /** The id that the data directory had when it was last known to be this cluster's. A copy gets another id (witness.ts). */
  readonly directory?: string;
  readonly records: readonly HistoryRecord[];
}

export class BackupMemory {
  /** If set, the records are kept there instead. */
  shared: SharedMemory | null = null;
  #saved: Saved;

  constructor(
    private readonly marked: MarkedNode,
    private readonly dataDirectory: string,
  ) {
    this.#saved = read(path.join(dataDirectory, FILE));
  }

  get isCopy(): boolean {
    return this.#saved.directory !== undefined && this.#saved.directory !== this.#directory;
  }

  history(): NodeHistory {
    return {
      records: this.#records(),
      directory: this.#directory,
      isCopy: this.isCopy,
      lastBackupMs: lastBackupMs(this.marked.engine),
      restoredFrom: this.shared?.restoredFrom() ?? readRestorePoint(this.dataDirectory) ?? null,
    };
  }

  /**
   * Emits once the records are durable. Only a run that may write for this cluster sends any, so a copy is accepted too.
   * Unsubscribing only drops the response.
   */
  remember(added: readonly HistoryRecord[]): Observable<void> {
    return defer(() => {
      const records = withHistories(this.#records(), added);
      if (this.shared === null) return of(this.#save(records));
      return this.shared.write(records.filter(({ id }) => added.some((one) => one.id === id))).then(() => this.acceptDirectory());
    });
  }

  /** Records that the data directory is this cluster's, and not that of a second cluster. Throws system errors. */
  acceptDirectory(): void {
    if (this.#saved.directory !== this.#directory) this.#save(this.#saved.records);
  }

  get #directory(): string {
    return this.marked.node.stats().witness.directory.id;
  }

  #records(): HistoryRecord[] {
    return withHistories(this.#saved.records, this.shared?.records() ?? []);
  }

  #save(records: readonly HistoryRecord[]): void {
    const saved = { directory: this.#directory, records };
    replaceFile(path.join(this.dataDirectory, FILE), `${JSON.stringify(saved)}\n`);
    this.#saved = saved;
  }
}

/** A damaged file counts as empty, because the other nodes have the same records. */
function read(file: string): Saved {
  try {
    const saved = JSON.parse(fs.readFileSync(file, 'utf8')) as Saved;
    return saved.records.every(isHistory) ? saved : { records: [] };
  } catch {
    return { records: [] };
  }
}
