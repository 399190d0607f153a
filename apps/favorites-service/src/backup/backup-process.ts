/**
 * Runs `triptych backup` for a schedule. The command runs in a child process at the lowest priority, so that compression,
 * encryption or a hung mount cannot delay requests. The child connects directly to the store nodes with the `backup` role, which
 * can only read data for backups.
 */
import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { constants, setPriority } from 'node:os';
import path from 'node:path';
import { Inject, Injectable } from '@nestjs/common';
import type { BackupSchedule } from '@app/admin-api';
import {
  APPLICATIONS_FILE_VARIABLE,
  credentialsIn,
  rightsOf,
  CLUSTER_AGENT,
  type StoreAgent,
  writeTlsDirectory,
} from '@app/cluster-agent';
import { BACKUP_ROLE } from '@app/contracts';
import { type Environment, textOfAddresses } from '@app/environment';
import { StoreNode } from '@app/store';
import { durationText } from '@app/terminal';
import { STORE_NODE_OPTIONS, type StoreNodeOptions } from '../store-node-options.js';

/** In a build, this file is part of apps/PROGRAM/main.js. */
const COMMAND = path.join(import.meta.dirname, '../cli/main.js');
const MESSAGE_MAX_LENGTH = 1_000;

interface RunOptions {
  readonly timeoutMs: number;
  /** The error message after a timeout. */
  readonly timedOut: string;
  readonly isBackground: boolean;
  readonly signal?: AbortSignal | undefined;
}

@Injectable()
export class BackupProcess {
  constructor(
    @Inject(STORE_NODE_OPTIONS) private readonly options: StoreNodeOptions,
    @Inject(CLUSTER_AGENT.store) private readonly agent: StoreAgent,
    private readonly node: StoreNode,
  ) {
    // Delete the key files that an earlier backup run left behind if the node was killed during that run.
    if (options.configuration.agent !== undefined) rmSync(this.#parent, { recursive: true, force: true });
  }

  /** Never rejects. Resolves to null if the command succeeded, and otherwise to its error message. */
  run(schedule: BackupSchedule, timeoutMs: number, signal?: AbortSignal): Promise<string | null> {
    const timedOut = `it did not finish within ${durationText(timeoutMs)}`;
    return this.#run(schedule, [], { timeoutMs, timedOut, isBackground: true, signal });
  }

  /**
   * Checks that this node can use the schedule's location, and resolves as `run` does. The check runs at the node's own priority,
   * because at the lowest priority it would time out on a saturated host.
   */
  probe(
    schedule: BackupSchedule,
    { id, first }: { readonly id: string; readonly first: string },
    timeoutMs: number,
  ): Promise<string | null> {
    const timedOut = `the check did not finish within ${durationText(timeoutMs)}: the host is overloaded, or ${schedule.to} does not respond`;
    return this.#run(schedule, ['--probe', id, first], { timeoutMs, timedOut, isBackground: false });
  }

  async #run(schedule: BackupSchedule, flags: readonly string[], options: RunOptions): Promise<string | null> {
    if (this.options.configuration.skipsBackups) return 'TRIPTYCH_SCHEDULED_BACKUPS is off on this host';
    let directory: string | undefined;
    try {
      mkdirSync(this.#parent, { recursive: true, mode: 0o700 });
      directory = mkdtempSync(`${this.#parent}/`);
      const args = [...argumentsOf(schedule, directory), ...flags];
      return await runCommand(args, this.#environment(directory), options);
    } catch (error) {
      return (error as Error).message;
    } finally {
      if (directory !== undefined) rmSync(directory, { recursive: true, force: true });
    }
  }

  get #parent(): string {
    return path.join(this.agent.options.directory, 'backup');
  }

  #environment(directory: string): Environment {
    const { clusterId, nodeId } = this.options.configuration;
    const inherited = Object.entries(this.options.environment ?? {}).filter(([name]) => !/^TRIPTYCH_(?!S3_)/.test(name));
    const certificates = this.#certificates(directory);
    const applications = JSON.stringify(credentialsIn(this.agent.state).map(rightsOf));
    return {
      ...Object.fromEntries(inherited),
      ...this.agent.options.sockets?.variables(),
      TRIPTYCH_CLUSTER_ID: clusterId,
      TRIPTYCH_NODE_ID: nodeId,
      TRIPTYCH_SEEDS: textOfAddresses(this.node.ring().members),
      TRIPTYCH_SECRET_FILE: privateFile(directory, 'cluster.secret', this.agent.tokenSecrets()),
      [APPLICATIONS_FILE_VARIABLE]: privateFile(directory, 'applications.json', [applications]),
      ...(certificates !== null && { TRIPTYCH_TLS: this.agent.options.tls, TRIPTYCH_TLS_DIR: certificates }),
    };
  }

  /** Returns the directory of a certificate for `backup/NODE`, or null to connect without TLS. */
  #certificates(directory: string): string | null {
    const { clusterId, nodeId: name, tls } = this.options.configuration;
    if (tls === undefined) return null;
    const issued = this.agent.issue([{ clusterId, role: BACKUP_ROLE, name }]);
    if (issued !== null) {
      writeTlsDirectory(directory, issued);
      return directory;
    }
    // `triptych certificates` writes backup/NODE next to store/NODE. If backup/NODE does not exist, the certificate of the node
    // itself may be valid for both names.
    const beside = path.join(tls.directory, '../..', BACKUP_ROLE, name);
    if (existsSync(beside)) return beside;
    return tls.mode === 'required' ? tls.directory : null;
  }
}

const argumentsOf = ({ to, keepMs, bytesPerSecond, key }: BackupSchedule, directory: string): string[] => [
  `--to=${to}`,
  `--mb-per-second=${bytesPerSecond / 1e6}`,
  ...(keepMs === null ? [] : [`--keep=${durationText(keepMs)}`]),
  ...(key === null ? [] : [`--key-file=${privateFile(directory, 'backup.key', [key])}`]),
];

function privateFile(directory: string, name: string, lines: readonly string[]): string {
  const file = path.join(directory, name);
  writeFileSync(file, `${lines.join('\n')}\n`, { mode: 0o600 });
  return file;
}

function runCommand(
  args: readonly string[],
  env: Environment,
  { timeoutMs, timedOut, isBackground, signal }: RunOptions,
): Promise<string | null> {
  return new Promise((resolve) => {
    // SIGKILL also ends a process that is blocked on a hung mount. It is safe, because an interrupted run can be repeated.
    const child = execFile(
      process.execPath,
      [COMMAND, 'backup', ...args],
      { env, timeout: timeoutMs, signal, killSignal: 'SIGKILL' },
      (error, _, stderr) => {
        if (error === null) return resolve(null);
        if (error.killed === true) return resolve(timedOut);
        const message = /^triptych: (.*)/s.exec(stderr.split(/^(?=triptych: )/m).at(-1)!)?.[1];
        resolve(
          (message ?? `it ended with ${error.signal ?? error.code}: ${stderr.slice(-MESSAGE_MAX_LENGTH / 2)}`)
            .trim()
            .slice(0, MESSAGE_MAX_LENGTH),
        );
      },
    );
    if (isBackground && child.pid !== undefined) setPriority(child.pid, constants.priority.PRIORITY_LOW);
  });
}
