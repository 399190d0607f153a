/**
 * Rotates the token secret and the certificate authority of a running cluster, in the stages of key-stages.ts in libs/cluster/admin-api.
 *
 * The cluster works after every stage, so an interrupted rotation needs no cleanup. A repeated rotation starts over with a new key
 * instead of resuming, because a node that has been removed in the meantime may know the key of the first attempt.
 */
import { ADMIN_API, callTo, OTHER_ROTATION, type ProcessKeys } from '@app/admin-api';
import { CommandError, counted, type Output } from '@app/terminal';
import { systemClock } from '@app/time';
import type { ClusterConnection } from '../cluster-connection.js';
import { announceKeys, CALL_TIMEOUT_MS } from '../regions/region-steps.js';
import { KeyWatch, type KeysByProcess, type WatchClock } from './key-watch.js';
import { type ApplyStage, keysInClusterState } from './stored-keys.js';

type Cluster = Pick<ClusterConnection, 'status' | 'admin' | 'call' | 'externalIssuer' | 'applyKeyStage'>;
type Printer = Pick<Output, 'print'>;
/** Returns the ids of a process's keys, or nothing if the process has no such keys. */
type IdsOf = (keys: ProcessKeys) => readonly string[] | null | undefined;

const tokenKeyIdsOf: IdsOf = ({ tokenKeyIds }) => tokenKeyIds;
const authoritiesOf: IdsOf = ({ tls }) => tls?.authorities;

/**
 * Makes the gateways sign with a new token secret. Tokens that were signed with the earlier secrets remain valid.
 * @throws CommandError if a reachable process does not apply a stage, or another rotation interferes
 */
export async function rotateTokenSecret(cluster: Cluster, output: Printer, clock: WatchClock = systemClock): Promise<void> {
  const { watch, before, advance, regions } = await tokenSecretStages(cluster, output, clock);
  const added = await advance('add', before);
  output.print(`All gateways accept the new token secret ${added.at(-1)}.`);
  for (const id of before.filter((old) => !added.includes(old)))
    output.print(`Retired the oldest token secret, ${id}, because at most ${added.length} are kept.`);
  const { length } = await advance('promote', added);
  output.print(
    `All gateways sign with the new secret. To retire ${counted(length - 1, 'old secret')}, run: ` +
      'triptych rotate token-secret --retire',
  );
  reportUnreachable(watch, output);
  reportLinked(regions, output);
}

/**
 * Removes all token secrets except the one that signs. Tokens and cursors signed with a removed secret become invalid.
 * @throws CommandError as `rotateTokenSecret` does
 */
export async function retireTokenSecrets(cluster: Cluster, output: Printer, clock: WatchClock = systemClock): Promise<void> {
  const { watch, before, advance, regions } = await tokenSecretStages(cluster, output, clock);
  const unlinked = regions.flatMap(({ name, isLinked }) => (isLinked ? [] : name));
  if (unlinked.length > 0) {
    await cluster.call(callTo(ADMIN_API.retireRegionSecrets, { timeoutMs: CALL_TIMEOUT_MS }));
    output.print(`Retired the token secrets of regions that are no longer linked: ${unlinked.join(', ')}.`);
  }
  if (before.length === 1) output.print('There are no old token secrets to retire.');
  else {
    await advance('retire', before);
    const others = regions.length > unlinked.length ? ', and the secrets of the linked regions' : '';
    output.print(`Retired ${counted(before.length - 1, 'old token secret')}. Only ${before[0]} is accepted now${others}.`);
    reportUnreachable(watch, output);
  }
  reportLinked(regions, output);
}

async function tokenSecretStages(cluster: Cluster, output: Printer, clock: WatchClock) {
  const watch = new KeyWatch(cluster, clock);
  const { keys, ids } = await agreement(watch, tokenKeyIdsOf, 'token secrets', 'compare their TRIPTYCH_SECRET_FILE');
  const apply: ApplyStage = [...keys.values()].some(({ hasManagedSecrets }) => hasManagedSecrets)
    ? keysInClusterState(cluster, 'token-secrets')
    : (stage) => cluster.applyKeyStage('token-secrets', stage);
  const advance = stageByStage(announced(apply, cluster, keys, output), watch, tokenKeyIdsOf);
  return { watch, before: ids, advance, regions: regionsIn(keys) };
}

/** @throws CommandError if a process runs a release that does not reload its key files */
export const requireRotation = (cluster: Cluster): Promise<unknown> => new KeyWatch(cluster, systemClock).until(() => null);

/** Who issues the certificates of a cluster: no one because TLS is off, the cluster, the supervisor of a local cluster, or the user. */
export type CertificateIssuer = 'none' | 'cluster' | 'supervisor' | 'user';

/** @throws CommandError if no process responds */
export async function certificateIssuer(cluster: Cluster, clock: WatchClock = systemClock): Promise<CertificateIssuer> {
  const keys = await new KeyWatch(cluster, clock).until(() => null);
  const withTls = [...keys.values()].filter(({ tls }) => tls !== null);
  if (withTls.length === 0) return 'none';
  if (withTls.some(({ hasManagedCertificates }) => hasManagedCertificates)) return 'cluster';
  return cluster.externalIssuer;
}

/**
 * Replaces the CA after a store node has left, because every store node holds the CA's key. Does nothing unless the cluster
 * issues its own certificates.
 * @throws CommandError as `replaceAuthority` does
 */
export async function rotateAuthority(cluster: Cluster, output: Printer, clock: WatchClock = systemClock): Promise<void> {
  if ((await certificateIssuer(cluster, clock)) === 'cluster') await replaceAuthority(cluster, output, clock);
}

/**
 * Replaces the CA and all certificates, and withdraws the old CA once no connection depends on it. The issuer of the certificates
 * must be the cluster or a supervisor.
 * @throws CommandError if a reachable process does not apply a stage, or another rotation interferes
 */
export async function replaceAuthority(cluster: Cluster, output: Printer, clock: WatchClock = systemClock): Promise<void> {
  const watch = new KeyWatch(cluster, clock);
  const { keys: before, ids } = await agreement(
    watch,
    authoritiesOf,
    'certificate authorities',
    'compare their TRIPTYCH_TLS_DIR',
  );
  const apply: ApplyStage = (stage) => cluster.applyKeyStage('authorities', stage);
  const advance = stageByStage(announced(apply, cluster, before, output), watch, authoritiesOf);
  const added = await advance('add', ids);
  output.print('All processes trust a new certificate authority.');
  const promoted = await advance('promote', added);
  await watch.until((keys) => oldCertificateProblem(keys, promoted[0]!));
  output.print('All processes and their connections use new certificates.');
  await advance('retire', promoted);
  output.print('The old certificate authority is no longer trusted.');
  reportUnreachable(watch, output);
}

function oldCertificateProblem(keys: KeysByProcess, authority: string): string | null {
  const uncertified = namesOf(keys, ({ tls }) => tls !== null && tls.issuer !== authority);
  if (uncertified !== '') return `the new certificate has not reached ${uncertified}`;
  const connected = namesOf(keys, ({ tls }) => tls?.issuersInUse?.some((issuer) => issuer !== authority) === true);
  return connected === ''
    ? null
    : `a client with an old certificate, such as a running backup, is still connected to ${connected}`;
}

/** Waits until all reachable processes have the same keys, which is the starting point of every rotation. */
async function agreement(
  watch: KeyWatch,
  idsOf: IdsOf,
  what: string,
  remedy: string,
): Promise<{ keys: KeysByProcess; ids: readonly string[] }> {
  const firstIn = (keys: KeysByProcess) => [...keys].find(([, each]) => idsOf(each));
  const keys = await watch.until((polled) => {
    const first = firstIn(polled);
    if (first === undefined) throw new CommandError(`no reachable process has any ${what}: run triptych status`);
    const others = differing(polled, idsOf, idsOf(first[1])!);
    return others === '' ? null : `the ${what} of ${first[0]} differ from those of ${others} (${remedy})`;
  });
  return { keys, ids: idsOf(firstIn(keys)![1])! };
}

const regionsIn = (keys: KeysByProcess): NonNullable<ProcessKeys['regions']> =>
  [...keys.values()].find(({ regions }) => regions !== undefined)?.regions ?? [];

/** Also applies each stage in the linked regions. A region that fails once is skipped, like a process that is unreachable. */
function announced(apply: ApplyStage, cluster: Cluster, keys: KeysByProcess, output: Printer): ApplyStage {
  const waiting = new Set(regionsIn(keys).flatMap(({ name, isLinked }) => (isLinked ? name : [])));
  return async (stage) => {
    const ids = await apply(stage);
    for (const { name, reason } of waiting.size === 0 ? [] : await announceKeys(cluster))
      if (waiting.delete(name))
        output.print(`Could not reach the region ${name} (${reason}). It receives the new keys when it returns.`);
    return ids;
  };
}

/** Returns a function that applies one stage, waits until all reachable processes have the resulting keys, and returns their ids. */
const stageByStage =
  (apply: ApplyStage, watch: KeyWatch, idsOf: IdsOf) =>
  async (stage: 'add' | 'promote' | 'retire', expected: readonly string[]): Promise<readonly string[]> => {
    const ids = await apply({ stage, expected: [...expected] });
    await watch.until((keys) => {
      const isOvertaken = (each: ProcessKeys): boolean =>
        idsOf(each)?.some((id) => !ids.includes(id) && !expected.includes(id)) === true;
      if (namesOf(keys, isOvertaken) !== '') throw new CommandError(OTHER_ROTATION);
      const behind = differing(keys, idsOf, ids);
      return behind === '' ? null : `the changed keys have not reached ${behind}`;
    });
    return ids;
  };

const differing = (keys: KeysByProcess, idsOf: IdsOf, ids: readonly string[]): string =>
  namesOf(keys, (each) => (idsOf(each) ?? ids).join() !== ids.join());

const namesOf = (keys: KeysByProcess, matches: (keys: ProcessKeys) => boolean): string =>
  [...keys].flatMap(([name, each]) => (matches(each) ? name : [])).join(', ');

function reportLinked(regions: NonNullable<ProcessKeys['regions']>, output: Printer): void {
  const names = regions.flatMap(({ name, isLinked }) => (isLinked ? name : []));
  if (names.length > 0) output.print(`Repeat this command in each linked region, if you have not yet: ${names.join(', ')}.`);
}

function reportUnreachable({ unreachable }: KeyWatch, output: Printer): void {
  if (unreachable.length > 0)
    output.print(`Could not reach ${unreachable.join(', ')}. Each process receives the new keys when it returns.`);
}
