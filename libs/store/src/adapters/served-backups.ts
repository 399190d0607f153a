/**
 * The store node's side of a remote backup (core/backup/backup-messages.ts). Files are read on the libuv thread pool, so client
 * requests do not wait for the disk. The backup process controls the rate by requesting the chunks in sequence.
 */
import { createHash } from 'node:crypto';
import { TriptychError } from '@app/contracts';
import { freeSentBuffers } from '@app/runtime';
import type { Cancel, Clock } from '@app/time';
import { catchError, concat, concatMap, defer, map, Observable, of } from 'rxjs';
import {
  type BackupRequest,
  type NodeBackupState,
  type BegunBackup,
  type MarkAnswer,
  type MarkedLog,
} from '../core/backup/backup-messages.js';
import type { Mark } from '../core/backup/mark.js';
import { backupStateOf, type MarkedNode, markNode } from '../node/backup/backup-state.js';
import { recordLastBackup } from '../node/backup/last-backup.js';
import { isCheckpoint, offeredCheckpoints } from '../node/backup/copy-files.js';
import { listSegments } from '../node/storage/log-recovery.js';
import type { BackupMemory } from './backup-memory.js';
import { HeldFiles } from './held-files.js';
import { beginLater } from '../node/background/begin-later.js';
import type { Scheduler } from '../ports/scheduler.js';
import { checkBackupRequest } from '../node/input/node-requests.js';
import { check } from '../node/input/fields.js';

/**
 * Idle time after which a run's files are released. The timeout is long because the backup process may be busy verifying a large
 * copy.
 */
const SILENCE_LIMIT_MS = 5 * 60_000;
/** Limit on concurrent runs. Each run holds deleted files open, which uses disk space. */
const RUNS_MAX = 4;
/** Files opened per event loop iteration. Opening one takes about 10 microseconds. */
const FILES_PER_ITERATION = 50;

interface Run {
  readonly files: HeldFiles;
  cancelEnd: Cancel;
}

export interface ServedBackupsPorts extends MarkedNode {
  /** The node's data directory. */
  readonly directory: string;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly memory: Pick<BackupMemory, 'history' | 'remember'>;
}

export class ServedBackups {
  readonly #runs = new Map<string, Run>();

  constructor(private readonly ports: ServedBackupsPorts) {}

  /**
   * Validates and handles a BackupRequest.
   * @throws TriptychError REQUEST_INVALID; STORE_FAILED if the run is unknown because it timed out or the node restarted
   */
  answer(payload: unknown): Observable<BegunBackup | NodeBackupState | MarkedLog | Uint8Array | null> {
    const request = payload as BackupRequest;
    checkBackupRequest(request);
    if (request.kind === 'begin') return this.#begin(request.run);
    const { node, clock, memory } = this.ports;
    if (request.kind === 'standing') return of({ ...backupStateOf(node), wallMs: clock.wallMs(), history: memory.history() });
    if (request.kind === 'remember')
      return memory.remember(request.records).pipe(
        map(() => null),
        catchError(failToRemember),
      );
    if (request.kind === 'completed') return answerCompleted(this.ports, request.mark.sentAtMs, clock);
    if (request.kind === 'end') {
      this.#end(request.run);
      return of(null);
    }
    const { files } = this.#runOf(request.run);
    if (request.kind === 'mark') return this.#mark(files, request);
    return beginLater(
      (ready) => this.ports.scheduler.run('backup', ready),
      () => readPiece(files, request),
    );
  }

  close(): void {
    for (const run of [...this.#runs.keys()]) this.#end(run);
  }

  #begin(run: string): Observable<BegunBackup> {
    this.#end(run);
    if (this.#runs.size >= RUNS_MAX)
      throw new TriptychError(
        'STORE_FAILED',
        `${RUNS_MAX} other backups of this node are in progress`,
        {},
        { reasonCode: 'too-many-backups' },
      );
    const files = new HeldFiles(this.ports.directory);
    this.#runs.set(run, { files, cancelEnd: this.#endLater(run) });
    files.hold(isCheckpoint);
    // A node that is short of space may trim the log of these checkpoints before the mark arrives.
    return concat(inSlices(files.holding((name) => name.startsWith('log-'))), of({ checkpoints: offeredCheckpoints(files) }));
  }

  #mark(files: HeldFiles, { mark }: Extract<BackupRequest, { kind: 'mark' }>): Observable<MarkedLog> {
    return answerMark(this.ports, mark).pipe(
      concatMap((answer) =>
        concat(
          inSlices(files.holding((name) => name.startsWith('log-') && name <= answer.segment)),
          defer(() => of({ ...answer, segments: listSegments(files) })),
        ),
      ),
    );
  }

  #runOf(name: string): Run {
    const run = this.#runs.get(name);
    if (run === undefined)
      throw new TriptychError(
        'STORE_FAILED',
        'this node no longer holds the files of this backup run: start the backup again',
        { run: name },
        { reasonCode: 'backup-run-lost' },
      );
    run.cancelEnd();
    run.cancelEnd = this.#endLater(name);
    return run;
  }

  #endLater(run: string): Cancel {
    return this.ports.clock.after(SILENCE_LIMIT_MS, () => this.#end(run));
  }

  #end(name: string): void {
    const run = this.#runs.get(name);
    this.#runs.delete(name);
    run?.cancelEnd();
    run?.files.close();
  }
}

function failToRemember(cause: Error): never {
  throw new TriptychError('STORE_FAILED', `the backup could not be recorded: ${cause.message}`, {}, { cause });
}

/** Runs the steps in batches, yielding to the event loop in between so that requests are still served. */
function inSlices(steps: Generator<void>): Observable<never> {
  return new Observable((subscriber) => {
    const goOn = (): void => {
      try {
        for (let i = 0; i < FILES_PER_ITERATION; i++) if (steps.next().done === true) return subscriber.complete();
      } catch (error) {
        return subscriber.error(error);
      }
      setImmediate(goOn);
    };
    goOn();
  });
}

function readPiece(
  files: HeldFiles,
  { name, offset, length, known }: Extract<BackupRequest, { kind: 'read' }>,
): Observable<Uint8Array | null> {
  check(files.has(name), `no such file in this backup run: ${name}`);
  freeSentBuffers(length);
  const hash = known === undefined ? null : Buffer.from(known);
  return files
    .readLater(name, offset, length)
    .pipe(map((bytes) => (hash?.equals(createHash('sha256').update(bytes).digest()) === true ? null : bytes)));
}

/**
 * Writes a backup mark (core/backup/mark.ts) to the log, and emits once the mark is durable in a closed segment. Unsubscribing
 * only drops the response.
 */
function answerMark(marked: MarkedNode, mark: Mark): Observable<MarkAnswer> {
  return new Observable((subscriber) => {
    markNode(marked, mark, (answer) => {
      if (answer instanceof Error) return subscriber.error(answer);
      subscriber.next(answer);
      subscriber.complete();
    });
  });
}

/**
 * Durably records that a backup is complete. Unsubscribing only drops the response.
 * @param sentAtMs time of the backup's mark, in ms since 1970. Capped at the current time, so that a wrong clock cannot silence
 *   the backup alert.
 */
function answerCompleted({ engine }: MarkedNode, sentAtMs: number, clock: Pick<Clock, 'wallMs'>): Observable<null> {
  return new Observable((subscriber) => {
    recordLastBackup(engine, Math.min(sentAtMs, Math.floor(clock.wallMs())), (error) => {
      if (error !== undefined) return subscriber.error(error);
      subscriber.next(null);
      subscriber.complete();
    });
  });
}
