/**
 * Shows and changes the runtime settings of all gateways. The cluster stores the settings itself (libs/services/settings), so any gateway can
 * accept a change.
 */
import { ADMIN_API, type AdminCall, callTo } from '@app/admin-api';
import { waitUntil } from '@app/runtime';
import type { ChangedSettings, DescribedChange, DescribedSetting } from '@app/settings';
import { CommandError, commandTo, tableOf, UsageError, userName } from '@app/terminal';
import type { AdminConnection } from '../admin-call.js';
import { lagLines, type GatewayVersion, latestOf, readVersions } from './gateway-versions.js';

/** The result of a command, as a value for `--json` and as text. */
export interface Report {
  readonly result: object;
  readonly lines: readonly string[];
}

export interface SettingsChange {
  /** The new values by name; null unsets a setting. */
  readonly set: Readonly<Record<string, string | null>>;
  readonly reason?: string | undefined;
}

const RESPONSE_TIMEOUT_MS = 8_000;
/** Gateways apply a change within a second. One that takes longer than this is reported as lagging. */
const APPLY_TIMEOUT_MS = 3_000;
const POLL_MS = 50;

/**
 * Reads all settings, or the named one, as they are now or were at `atMs` (Unix time).
 * @throws UsageError if there is no such setting; CommandError if no gateway responds
 */
export async function readSettings(
  cluster: AdminConnection,
  { name, atMs }: { readonly name?: string | undefined; readonly atMs?: number | undefined },
): Promise<Report> {
  const versions = await readVersions(cluster);
  const call =
    atMs === undefined
      ? callTo(ADMIN_API.settings, { timeoutMs: RESPONSE_TIMEOUT_MS })
      : callTo(ADMIN_API.settingsAt, { parameters: { time: new Date(atMs).toISOString() }, timeoutMs: RESPONSE_TIMEOUT_MS });
  const all = await callAnyGateway(cluster, versions, call);
  const settings = all.settings.filter((setting) => name === undefined || setting.name === name);
  if (settings.length === 0) {
    if (name?.startsWith('service.'))
      throw new CommandError(
        `${JSON.stringify(name)} is not set; GET /admin/services on a gateway shows the policy of each service`,
      );
    const names = all.settings.map((setting) => setting.name).join(', ');
    throw new UsageError(`there is no setting ${JSON.stringify(name)}: choose one of ${names}`);
  }
  const descriptions = name === undefined ? [] : settings.map(({ about, expected }) => `${about} Expects ${expected}.`);
  return {
    result: { ...all, settings, gateways: versionsByName(versions) },
    lines: [...settingLines(settings), ...descriptions, ...lagLines(versions)],
  };
}

/** @throws CommandError if no gateway responds */
export async function readSettingsHistory(cluster: AdminConnection): Promise<Report> {
  const call = callTo(ADMIN_API.settingsHistory, { timeoutMs: RESPONSE_TIMEOUT_MS });
  const result = await callAnyGateway(cluster, await readVersions(cluster), call);
  return { result, lines: historyLines(result.history) };
}

/**
 * Changes settings, and waits for the gateways to apply the change.
 * @throws UsageError if a name or a value is invalid; CommandError if a gateway rejects the change otherwise, or none responds
 */
export async function changeSettings(
  cluster: AdminConnection,
  { set, reason }: SettingsChange,
  applyTimeoutMs: number = APPLY_TIMEOUT_MS,
): Promise<Report> {
  let versions = await readVersions(cluster);
  const startedMs = performance.now();
  const body = { set, by: userName(), ...(reason && { reason }) };
  const call = callTo(ADMIN_API.changeSettings, { body, timeoutMs: RESPONSE_TIMEOUT_MS });
  const change = await callAnyGateway(cluster, versions, call);
  const isLagging = ({ version }: GatewayVersion): boolean =>
    version === 'unread' || (typeof version === 'number' && version < change.version);
  const isApplied = async (): Promise<boolean> => !(versions = await readVersions(cluster)).some(isLagging);
  await waitUntil(isApplied, { intervalMs: POLL_MS, timeoutMs: applyTimeoutMs, onTimeout: () => {} });
  const seconds = ((performance.now() - startedMs) / 1_000).toFixed(1);
  return {
    result: { ...change, gateways: versionsByName(versions) },
    lines: [...changeLines(change), ...appliedLines(change, versions, seconds)],
  };
}

/** Tries the gateway with the newest settings first, and then the others. Sending a change twice is safe: it is idempotent. */
async function callAnyGateway<T>(cluster: AdminConnection, versions: readonly GatewayVersion[], call: AdminCall<T>): Promise<T> {
  const rank = ({ version }: GatewayVersion): number => (typeof version === 'number' ? version : -1);
  const usable = versions.filter(({ gateway, version }) => !gateway.replicaOf && version !== 'silent');
  let failure = 'no gateway responds';
  for (const { gateway } of usable.toSorted((a, b) => rank(b) - rank(a))) {
    try {
      return await cluster.admin(gateway, call);
    } catch (error) {
      if (error instanceof CommandError)
        throw (error.cause as { status?: number } | undefined)?.status === 400 ? new UsageError(error.message) : error;
      failure = `the request failed on every gateway: ${(error as Error).message}`;
      if (call.method === 'POST')
        failure += `. The change may have been applied anyway: check with ${commandTo('settings', '--history')}`;
    }
  }
  throw new CommandError(failure);
}

const versionsByName = (versions: readonly GatewayVersion[]) =>
  Object.fromEntries(versions.map(({ gateway, version }) => [gateway.name, version]));

const textOf = (value: string | null): string => value ?? 'unset';

const changeLines = ({ changed }: ChangedSettings): string[] =>
  changed.map(({ name, from, to }) => `${name}: ${textOf(from)} -> ${textOf(to)}`);

function appliedLines({ version, changed }: ChangedSettings, versions: readonly GatewayVersion[], seconds: string): string[] {
  if (changed.length === 0) return ['nothing to change', ...lagLines(versions, version)];
  const applied = versions
    .filter(({ version: current }) => typeof current === 'number' && current >= version)
    .map(({ gateway }) => gateway.name);
  const where =
    applied.length === 0 ? [] : [`version ${version} of the settings is in effect on ${applied.join(', ')} after ${seconds} s`];
  return [...where, ...lagLines(versions, Math.max(version, latestOf(versions)))];
}

function settingLines(settings: readonly DescribedSetting[]): string[] {
  return tableOf([
    ['name', 'value', 'from', 'since', 'by', 'reason'],
    ...settings.map(({ name, value, from, changed }) => [
      name,
      value ?? `as ${name.replace(/\..*/, '')}`,
      from,
      changed?.at ?? '-',
      changed?.by ?? '-',
      changed?.reason ?? '',
    ]),
  ]);
}

function historyLines(history: readonly DescribedChange[]): string[] {
  return tableOf([
    ['version', 'at', 'by', 'what', 'reason'],
    ...history.map(({ version, at, by, settings, reason }) => [
      String(version),
      at,
      by,
      settings.map(({ name, from, to }) => `${name}: ${textOf(from)} -> ${textOf(to)}`).join('; '),
      reason ?? '',
    ]),
  ]);
}
