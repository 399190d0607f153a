/** Opens the lists of a backup as they were at some time, in a temporary directory (TMPDIR). The backup stays as it is. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { FILM_TABLES, TriptychError } from '@app/contracts';
import { RestoredRows } from '@app/store/adapters';
import { CommandError } from '@app/terminal';
import { openBackup, type OpenedBackup } from './choose-restore-point.js';
import { withScratch } from '../stopping.js';

export interface BackupRead {
  readonly backup: string;
  /** ms since 1970; null for the latest. */
  readonly atMs: number | null;
  /** Absent if the backup is not encrypted. */
  readonly keyFile?: string | null;
  /** As in ChoiceOptions. */
  readonly isExact?: boolean;
  /** Receives what is damaged, but not needed. Default: the error output, since lists may be printed. */
  readonly warn?: (line: string) => void;
}

export interface ReadBackup extends OpenedBackup {
  /** A temporary directory for downloaded files. It is removed afterwards. */
  readonly scratch: string;
}

/** @throws CommandError if the backup cannot be read, or not at that time; whatever `use` throws */
export async function withBackup<T>(read: BackupRead, use: (rows: RestoredRows, read: ReadBackup) => Promise<T> | T): Promise<T> {
  const { backup, atMs, keyFile, isExact = false, warn = toErrorOutput } = read;
  const opened = await openBackup(backup, atMs, keyFile ?? null, warn, { isExact });
  const directory = mkdtempSync(path.join(tmpdir(), 'triptych-backup-'));
  const scratch = path.join(directory, 'fetched');
  // The directory holds the lists of an encrypted backup in plaintext.
  return withScratch(
    () => rmSync(directory, { recursive: true, force: true }),
    async () => {
      const rows = await open({ chains: opened.chainsIn(scratch), onDamaged: opened.leaveOut, directory });
      try {
        return await use(rows, { ...opened, scratch });
      } finally {
        await rows.close();
      }
    },
  );
}

const toErrorOutput = (line: string): void => void process.stderr.write(`triptych: ${line}\n`);

async function open(options: Omit<Parameters<typeof RestoredRows.open>[0], 'tables'>): Promise<RestoredRows> {
  try {
    return await RestoredRows.open({ ...options, tables: FILM_TABLES });
  } catch (error) {
    const what =
      error instanceof TriptychError ? 'the backup cannot be read' : `the backup cannot be read into ${options.directory}`;
    throw new CommandError(`${what}: ${(error as Error).message}`, { cause: error });
  }
}
