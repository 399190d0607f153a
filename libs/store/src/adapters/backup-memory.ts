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
  /** Set from the first start of a copied directory until the cluster accepts it. */
  readonly isCopy?: boolean;
  readonly records: readonly HistoryRecord[];
}

export class BackupMemory {
  /** If set, the records are kept there instead. */
  shared: SharedMemory | null = null;
  #saved: Saved;

  /** @param isCopy whether the directory is not the one that the node last opened */
  constructor(
    private readonly marked: MarkedNode,
    private readonly dataDirectory: string,
    isCopy = false,
  ) {
    this.#saved = read(path.join(dataDirectory, FILE));
    if (!isCopy) return;
    this.#saved = { ...this.#saved, isCopy };
    try {
      this.#save(this.#saved);
    } catch {
      // A node must be able to start on a full disk.
    }
  }

  get isCopy(): boolean {
    return this.#saved.isCopy === true;
  }

  history(): NodeHistory {
    return {
      records: this.#records(),
      directory: this.marked.node.stats().witness.directory.id,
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
      if (this.shared === null) return of(this.#save({ records }));
      return this.shared.write(records.filter(({ id }) => added.some((one) => one.id === id))).then(() => this.acceptDirectory());
    });
  }

  /** Records that the data directory is this cluster's, and not that of a second cluster. Throws system errors. */
  acceptDirectory(): void {
    if (this.isCopy) this.#save({ records: this.#saved.records });
  }

  #records(): HistoryRecord[] {
    return withHistories(this.#saved.records, this.shared?.records() ?? []);
  }

  #save(saved: Saved): void {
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
