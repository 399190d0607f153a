/** What `migrate` and `import` share: the pacing options, the connection to the stores, and stopping on a signal. */
import { Command, type CommandUnknownOpts } from '@commander-js/extra-typings';
import type { AuditNote } from '@app/admin-api';
import { type ClusterConnection, dataDirectoryOf } from '@app/cluster-admin';
import { TriptychError } from '@app/contracts';
import { GatewaysBehind } from '@app/migration';
import { type Connection, type JobPorts, type Pace, withConnection } from '@app/migration-control';
import { onStopSignals } from '@app/runtime';
import { CommandError, UsageError } from '@app/terminal';
import { systemClock } from '@app/time';
import type { Context } from './context.js';
import { connect, withClusterOptions } from './options.js';
import { hasStoredAudit, storeAudit } from './stored-audit.js';

/**
 * Time allowed for a stopped job to withdraw its reports and release any writes that are held for a cutover. If the job takes
 * longer, the process exits and the gateways recover by themselves.
 */
const CLEAN_UP_MS = 3_000;

export const pacedCommand = (name: string) =>
  withClusterOptions(new Command(name))
    .option('--lists-per-second <n>', 'maximum number of lists to read per second (default: no limit)', readRate)
    .option('--between <from-to>', 'read lists only between these local times, such as 22:00-06:00', readWindow)
    .option('--workers <n>', 'number of concurrent workers, 1 to 256', readWorkers, 8);

/** Rejects an option that is given twice with different values, in the command and its subcommands. */
export function rejectConflicts<T extends CommandUnknownOpts>(command: T, repeatable: readonly string[] = []): T {
  for (const option of command.options.filter((one) => one.required && !repeatable.includes(one.name()))) {
    let first: string | undefined;
    command.on(`option:${option.name()}`, (value: string) => {
      first ??= value;
      if (value === first) return;
      throw new UsageError(`${option.long} is given twice: ${JSON.stringify(first)} and ${JSON.stringify(value)}`);
    });
  }
  for (const subcommand of command.commands) rejectConflicts(subcommand, repeatable);
  return command;
}

export interface JobOptions extends Pace {
  readonly data?: string;
  readonly context?: string;
  /** Reserves standard output for the result: the job's lines go to standard error. */
  readonly json?: boolean;
  /** See `ConnectOptions`. */
  readonly reportsAs?: string;
  /** An entry for the audit log, which is recorded before the job begins. */
  readonly audit?: AuditNote;
}

/** Connects to the stores, runs the job, and sets the exit code. The job returns whether it succeeded. */
export async function runJob(
  context: Context,
  { data, context: contextName, json, reportsAs, audit, ...pace }: JobOptions,
  job: (connection: Connection, ports: JobPorts, cluster: ClusterConnection) => Promise<boolean>,
): Promise<void> {
  const { environment, build } = context;
  const output = json ? { ...context.output, print: context.output.warn } : context.output;
  const cluster = await connect({ data, context: contextName }, context, { wire: true });
  const storesAudit = audit !== undefined && hasStoredAudit(cluster);
  if (audit !== undefined && !storesAudit) await cluster.audit(audit, output);
  const target = { cluster, directory: dataDirectoryOf(data, environment) };
  const stop = new AbortController();
  const { signal } = stop;
  const exitStopped = (): never => {
    output.warn(`triptych: stopped by ${String(signal.reason)} before the command was complete`);
    process.exit(1);
  };
  const stopListening = onStopSignals((name) => {
    stop.abort(name);
    setTimeout(exitStopped, CLEAN_UP_MS).unref();
  }, exitStopped);
  const hasSucceeded = await withConnection({ ...target, build, reportsAs: reportsAs ?? null, signal }, async (connection) => {
    if (storesAudit) await storeAudit(connection.engine.store, audit, output);
    return job(connection, { clock: systemClock, output, pace, signal }, cluster);
  })
    .catch((error: unknown) => {
      if (signal.aborted) return false;
      const isExpected = error instanceof GatewaysBehind || error instanceof TriptychError;
      throw isExpected ? new CommandError(error.message, { cause: error }) : error;
    })
    .finally(stopListening);
  context.exitCode = hasSucceeded ? 0 : 1;
  if (!signal.aborted) return;
  // Exit explicitly, because abandoned connections would keep the process alive.
  if (hasSucceeded) process.exit(0);
  exitStopped();
}

function readRate(text: string): number {
  if (Number(text) > 0) return Number(text);
  throw new UsageError(`--lists-per-second is ${JSON.stringify(text)}: expected a positive number`);
}

function readWorkers(text: string): number {
  const workers = Number(text);
  if (Number.isInteger(workers) && workers >= 1 && workers <= 256) return workers;
  throw new UsageError(`--workers is ${JSON.stringify(text)}: expected a whole number from 1 to 256`);
}

function readWindow(text: string): NonNullable<Pace['between']> {
  const [from = NaN, to = NaN, ...rest] = text.split('-').map((time) => {
    const [, hour, minute] = /^\s*([01]?\d|2[0-3]):([0-5]\d)\s*$/.exec(time) ?? [];
    return 60 * Number(hour) + Number(minute);
  });
  if (from >= 0 && to >= 0 && from !== to && rest.length === 0) return { from, to };
  throw new UsageError(`--between is ${JSON.stringify(text)}: expected two times of day, such as 22:00-06:00`);
}
