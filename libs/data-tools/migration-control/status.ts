/** Describes the state of a migration, and recommends the next safe step. */
import { type GatewayReport, type MigrationPlan, otherSide, type Side } from '@app/migration';
import { commandTo } from '@app/terminal';

/** `triptych migrate status --json` prints these fields. */
export interface MigrationStatus extends MigrationPlan {
  readonly engines: Readonly<Record<Side, string>>;
  /** A time in ms since 1970. Every write acknowledged before this time has been copied. Null until the backfill is complete. */
  readonly copiedUpToMs: number | null;
  /** The error, if the store that is not serving cannot be reached. */
  readonly unreachable: string | null;
  readonly isCopying: boolean;
  readonly settingsVersion: number;
  readonly laggingGateways: readonly { readonly gateway: string; readonly version: number }[];
}

const percent = (share: number): string => `${Number((100 * share).toFixed(2))}%`;
const migrate = (...args: string[]): string => commandTo('migrate', ...args);

/** The old store is no longer in use, and no rollback has been started. */
const isFinished = ({ serving, writesBoth, isCopying }: MigrationStatus): boolean =>
  serving === 'new' && !writesBoth && !isCopying;

export function statusLines(status: MigrationStatus, nowMs: number): string[] {
  const { engines, serving, writesBoth, shadowReads, shadowWrites, copiedUpToMs, unreachable } = status;
  const standby = otherSide(serving);
  const copy =
    copiedUpToMs === null
      ? 'the backfill is incomplete'
      : `complete up to ${new Date(copiedUpToMs).toISOString()} (${Math.max(0, Math.round((nowMs - copiedUpToMs) / 1_000))} s ago)`;
  return [
    unreachable !== null && `cannot reach ${engines[standby]}: ${unreachable}`,
    `devices are served by ${engines[serving]} (${serving})${isFinished(status) ? '' : `; migrating to ${engines[standby]} (${standby})`}`,
    writesBoth && 'dual writes are on: a write is acknowledged once both stores have it',
    !writesBoth && !isFinished(status) && `copy: ${copy}${status.isCopying ? ', still running' : ''}`,
    (shadowWrites > 0 || shadowReads > 0) &&
      `shadow traffic to ${engines[standby]}: writes of ${percent(shadowWrites)} of users, reads of ${percent(shadowReads)}`,
    status.holdsWrites && 'writes are held for a cutover',
    `next: ${nextStep(status)}`,
    ...status.laggingGateways.map(
      ({ gateway, version }) =>
        `${gateway} last reported settings version ${version}, not ${status.settingsVersion}: it has stopped or is unreachable`,
    ),
  ].filter((line) => line !== false);
}

export function nextStep(status: MigrationStatus): string {
  const { engines, serving, writesBoth, shadowWrites, copiedUpToMs, isCopying } = status;
  if (isFinished(status))
    return `restart the gateways with only ${engines.new}, or begin a rollback to ${engines.old} with ${migrate('copy')}`;
  if (writesBoth)
    return `${migrate('serve', otherSide(serving))} is safe; ${migrate('both', 'off')} ends dual writes without a cutover`;
  if (copiedUpToMs === null || !isCopying) return `${migrate('copy')}, and leave it running`;
  if (shadowWrites < 1) return `${migrate('shadow', '--writes', '100%')}, gradually if you prefer, and ${migrate('check')}`;
  return migrate('both', 'on');
}

/** Returns the gateways that have not reported version `latest` of the settings. */
export function laggingGateways(reports: readonly GatewayReport[], latest: number): MigrationStatus['laggingGateways'] {
  // Use each gateway's highest version, because a store that no longer receives writes keeps old reports.
  const versions = new Map<string, number>();
  for (const { gateway, version } of reports)
    if (version !== null) versions.set(gateway, Math.max(version, versions.get(gateway) ?? 0));
  return [...versions].flatMap(([gateway, version]) => (version < latest ? [{ gateway, version }] : []));
}
