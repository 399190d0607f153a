/**
 * `npm run cluster -- settings`: shows and changes what all gateways use, without a restart. The cluster itself keeps the settings
 * (libs/settings), so any gateway can take a change, through the same admin calls that other clusters use.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { readTime, TIME_EXPECTED } from '@app/environment';
import { CommandError, userName, tableOf } from '@app/terminal';
import type { ChangedSettings, DescribedChange, DescribedSetting } from '@app/settings';
import { adminCall, type AdminCall } from '../admin-call.js';
import type { ClusterRecord } from '../cluster-file.js';
import { behind, type GatewayVersion, latestOf, readVersions } from './gateway-versions.js';

export const SETTINGS_USAGE = `  settings [NAME]                              settings that apply to all gateways, and who changed them
  settings NAME=VALUE ... [--reason TEXT]      changes them at once, without a restart
  settings --unset NAME,NAME                   returns to what each process was started with
  settings --at TIME | --history               what was in force then; all changes`;

export interface SettingsWords {
  /** Words after the command that belong to no option. */
  readonly rest: readonly string[];
  readonly at?: string | undefined;
  readonly history?: boolean | undefined;
  readonly json?: boolean | undefined;
  readonly reason?: string | undefined;
  readonly unset?: string | undefined;
}

export interface SettingsPorts {
  readonly adminTokenFile: string;
  readonly readCluster: () => Promise<ClusterRecord>;
  readonly print: (line: string) => void;
}

const ANSWER_TIMEOUT_MS = 8_000;
/** Gateways follow within milliseconds. One that is cut off is named, and not waited for. */
const FOLLOW_TIMEOUT_MS = 3_000;
const POLL_MS = 50;

/** Returns false if the words are no complete command. @throws CommandError */
export async function runSettingsCommand(words: SettingsWords, ports: SettingsPorts): Promise<boolean> {
  const { rest, at, history = false, json = false, reason, unset } = words;
  const isChange = unset !== undefined || rest.length > 1 || rest.some((word) => word.includes('='));
  if (isChange ? at !== undefined || history : reason !== undefined || (history && (at !== undefined || rest.length > 0)))
    return false;
  const { processes } = await ports.readCluster();
  const versions = await readVersions(processes, ports.adminTokenFile);
  const print = (value: object, lines: () => readonly string[]): void =>
    (json ? [JSON.stringify(value, null, 2)] : lines()).forEach(ports.print);
  if (isChange) {
    const before = performance.now();
    const made = await ask<ChangedSettings>(versions, ports, {
      method: 'POST',
      path: 'settings',
      body: { set: changesIn(rest, unset), by: userName(), ...(reason && { reason }) },
    });
    const after = await followed(made.version, processes, ports);
    const seconds = ((performance.now() - before) / 1_000).toFixed(1);
    print({ ...made, gateways: versionsByName(after) }, () => [...changeLines(made), ...followLines(made, after, seconds)]);
    return true;
  }
  if (history) {
    const told = await ask<{ readonly history: readonly DescribedChange[] }>(versions, ports, {
      method: 'GET',
      path: 'settings/history',
    });
    print(told, () => historyLines(told.history));
    return true;
  }
  const path = at === undefined ? 'settings' : `settings/at/${encodeURIComponent(new Date(timeIn(at)).toISOString())}`;
  const told = await ask<{ readonly version: number; readonly settings: readonly DescribedSetting[] }>(versions, ports, {
    method: 'GET',
    path,
  });
  const settings = rest.length === 0 ? told.settings : told.settings.filter(({ name }) => name === rest[0]);
  if (settings.length === 0)
    throw new CommandError(
      `there is no setting ${JSON.stringify(rest[0])}: choose one of ${told.settings.map(({ name }) => name).join(', ')}`,
    );
  print({ ...told, settings, gateways: versionsByName(versions) }, () => [
    ...settingLines(settings),
    ...(rest.length === 0 ? [] : settings.map(({ about, expected }) => `${about} Expects ${expected}.`)),
    ...behind(versions),
  ]);
  return true;
}

/** @throws CommandError */
function changesIn(rest: readonly string[], unset: string | undefined): Record<string, string | null> {
  const set: Record<string, string | null> = {};
  const add = (name: string, value: string | null): void => {
    if (Object.hasOwn(set, name)) throw new CommandError(`${name} is named twice`);
    set[name] = value;
  };
  for (const word of rest) {
    const at = word.indexOf('=');
    if (at < 1)
      throw new CommandError(
        `${JSON.stringify(word)} has no value: expected NAME=VALUE, in quotes if there are spaces: "read-level=quorum, one"`,
      );
    add(word.slice(0, at).trim(), word.slice(at + 1).trim());
  }
  for (const name of unset?.split(',') ?? []) add(name.trim(), null);
  return set;
}

function timeIn(text: string): number {
  const ms = readTime(text);
  if (ms === undefined) throw new CommandError(`${JSON.stringify(text)} is not ${TIME_EXPECTED}`);
  return ms;
}

/** Asks the gateway that knows most, and then the others. A change may be sent to several: it is the same change. @throws CommandError */
async function ask<T>(
  versions: readonly GatewayVersion[],
  { adminTokenFile }: SettingsPorts,
  call: Omit<AdminCall, 'timeoutMs'>,
): Promise<T> {
  const able = versions.filter(({ version }) => version !== 'older' && version !== 'silent');
  if (able.length === 0) {
    const why = versions.some(({ version }) => version === 'older')
      ? 'all gateways run a release without settings at run time: upgrade them first'
      : 'no gateway answers';
    throw new CommandError(why);
  }
  const rank = ({ version }: GatewayVersion): number => (typeof version === 'number' ? version : -1);
  let failure: Error | null = null;
  for (const { gateway } of able.toSorted((a, b) => rank(b) - rank(a))) {
    try {
      return await adminCall<T>(adminTokenFile, gateway, { ...call, timeoutMs: ANSWER_TIMEOUT_MS });
    } catch (error) {
      if (error instanceof CommandError) throw error;
      failure = error as Error;
    }
  }
  const doubt = call.method === 'POST' ? '. The change may be in force all the same: see settings --history' : '';
  throw new CommandError(`no gateway could do it: ${failure!.message}${doubt}`);
}

/** Waits until all gateways that can follow have the version. */
async function followed(
  version: number,
  processes: ClusterRecord['processes'],
  { adminTokenFile }: SettingsPorts,
): Promise<GatewayVersion[]> {
  const untilMs = performance.now() + FOLLOW_TIMEOUT_MS;
  for (;;) {
    const versions = await readVersions(processes, adminTokenFile);
    const isWaiting = versions.some(({ version: its }) => its === 'unread' || (typeof its === 'number' && its < version));
    if (!isWaiting || performance.now() > untilMs) return versions;
    await delay(POLL_MS);
  }
}

const versionsByName = (versions: readonly GatewayVersion[]) =>
  Object.fromEntries(versions.map(({ gateway, version }) => [gateway.name, version]));

const textOf = (value: string | null): string => value ?? 'unset';

const changeLines = ({ changed }: ChangedSettings): string[] =>
  changed.map(({ name, from, to }) => `${name}: ${textOf(from)} -> ${textOf(to)}`);

function followLines({ version, changed }: ChangedSettings, versions: readonly GatewayVersion[], seconds: string): string[] {
  if (changed.length === 0) return ['nothing to change', ...behind(versions, version)];
  const follow = versions
    .filter(({ version: its }) => typeof its === 'number' && its >= version)
    .map(({ gateway }) => gateway.name);
  const where =
    follow.length === 0 ? [] : [`version ${version} of the settings is in force at ${follow.join(', ')} after ${seconds} s`];
  return [...where, ...behind(versions, Math.max(version, latestOf(versions)))];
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
