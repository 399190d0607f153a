/**
 * Names the secrets that a former administrator may still hold (departures.ts in libs/cluster/cluster-agent), each with its remedy.
 * The order matters: a host's key reveals every other secret, and the backup key and an application's credential reveal token secrets.
 */
import { ADMIN_API, callTo, type Departure } from '@app/admin-api';
import { FOREVER_MS } from '@app/cluster-agent';
import { durationText, shellQuoted } from '@app/terminal';
import type { ClusterConnection } from '../cluster-connection.js';
import { invitationOf } from '../status/credentials.js';

type Cluster = Pick<ClusterConnection, 'call' | 'origin' | 'dataDirectory'>;
type Schedule = NonNullable<Departure['schedule']>;
/** A secret and its remedy in words, followed by the commands. */
type Remedy = readonly [text: string, ...commands: string[]];

export const LEAVING_GUIDE = 'docs/operate/leaving.md';
const DEFAULT_BYTES_PER_SECOND = 16e6;

/** Returns undefined if the store node runs a release that records no departures. */
export const readDepartures = async (cluster: Cluster): Promise<readonly Departure[] | undefined> =>
  (await cluster.call(callTo(ADMIN_API.operators, { timeoutMs: 10_000 }))).departures;

/**
 * Returns the latest departure whose token secret has not been retired, which is the last step. It covers the earlier departures,
 * because each one records all secrets.
 */
export async function openDeparture(cluster: Cluster): Promise<Departure | undefined> {
  const departures = await readDepartures(cluster).catch((error: unknown) => {
    // A local cluster can rotate its keys without a store node.
    if (cluster.origin.kind !== 'local') throw error;
  });
  return departures?.findLast(({ hasTokenSecret }) => hasTokenSecret);
}

/** Returns the flags that select the same cluster in a printed command, with a leading space. */
export function flagsFor({ origin, dataDirectory }: Cluster): string {
  if (origin.kind === 'context') return ` --context ${origin.name}`;
  const directory = origin.kind === 'host' ? origin.directory : dataDirectory;
  return directory === null ? '' : ` --data ${shellQuoted(directory)}`;
}

/** @param contextOf returns the name of this machine's context for a cluster */
export function linesAfterRevocation(
  cluster: Cluster,
  departure: Departure,
  contextOf: (clusterId: string) => string | undefined,
): string[] {
  const { name, regions, hasTokenSecret } = departure;
  const flags = flagsFor(cluster);
  const inRegions = regions.map((region): Remedy => [
    `A credential for the linked region ${region.name}, which has its own operators and secrets:`,
    `triptych operators revoke ${name} --context ${contextOf(region.clusterId) ?? 'CONTEXT'}`,
  ]);
  const tokenSecret: Remedy = [
    'The token secret. The second command rejects older session tokens and cursors, so you can run it a few days later:',
    `triptych rotate all${flags}`,
    `triptych rotate token-secret --retire${flags}`,
  ];
  return linesOf(name, [...inRegions, ...remediesOf(cluster, departure), ...(hasTokenSecret ? [tokenSecret] : [])]);
}

export function linesAfterRotation(cluster: Cluster, departure: Departure): string[] {
  const operators = departure.operators.filter(({ invitedBy }) => invitedBy === departure.name);
  const lines = linesOf(departure.name, remediesOf(cluster, { ...departure, operators }));
  return lines.length === 0 ? [] : [...lines, 'If you replace any of them, rotate the token secret again afterwards.'];
}

/** Returns why a new token secret must wait, or null. Every run of the schedule stores the token secrets. */
export function backupKeyProblem(cluster: Cluster, { name, schedule: backup, hasBackupKey }: Departure): string | null {
  if (backup === null || !hasBackupKey) return null;
  const reader = backup.isEncrypted ? `with the key that it had before ${name} was revoked` : 'without encryption';
  return [
    `the token secret was not replaced, because the schedule would store the new one in ${backup.to} ${reader}. ` +
      'First start a new backup, with a new key in an empty location:',
    `  ${scheduleCommand(backup, flagsFor(cluster))}`,
    `If ${name} cannot read that backup, add --keep-backup-key instead`,
  ].join('\n');
}

function linesOf(name: string, remedies: readonly Remedy[]): string[] {
  if (remedies.length === 0) return [];
  return [
    `${name} may still hold these secrets. Replace those that ${name} could reach, in this order (${LEAVING_GUIDE}):`,
    ...remedies.flatMap(([text, ...commands], at) => [`${at + 1}. ${text}`, ...commands.map((command) => `     ${command}`)]),
  ];
}

function remediesOf(cluster: Cluster, departure: Departure): Remedy[] {
  const flags = flagsFor(cluster);
  return [
    ...operatorRemedies(departure, flags),
    ...processRemedies(cluster, departure),
    ...departure.credentials.map((credential): Remedy => {
      const { id, application, createdBy } = credential;
      return [
        `The credential ${id} of the application ${application}${createdBy ? `, created by ${createdBy}` : ''}. ` +
          'Create another, restart the replicas with it, and then revoke the old one:',
        `${invitationOf(credential)}${flags}`,
        `triptych invite --application ${application} --revoke ${id}${flags}`,
      ];
    }),
    ...backupRemedies(departure, flags),
  ];
}

function operatorRemedies({ operators }: Departure, flags: string): Remedy[] {
  if (operators.length === 0) return [];
  const names = operators.map(({ name, invitedBy }) => (invitedBy ? `${name} (invited by ${invitedBy})` : name));
  return [
    [
      `The credentials of other operators: ${names.join(', ')}. Revoke any whose owner you do not know:`,
      `triptych operators revoke NAME${flags}`,
    ],
  ];
}

function processRemedies(cluster: Cluster, { processes, hasAdminToken, isOnHosts }: Departure): Remedy[] {
  const flags = flagsFor(cluster);
  if (cluster.origin.kind === 'local') return hasAdminToken ? [['The admin token:', `triptych rotate credential${flags}`]] : [];
  if (!isOnHosts) {
    const token: Remedy = [
      'The admin token, which can enroll a store node. Write the same new token to TRIPTYCH_ADMIN_TOKEN_FILE on every machine.',
    ];
    const keys: Remedy = [
      `The keys of ${processes.map(({ name }) => name).join(', ')}, which receive every new secret. ` +
        'First reduce any node with several workers to TRIPTYCH_WORKERS=1. Then, one process at a time, delete each ' +
        'identity.json below its TRIPTYCH_CLUSTER_DIR, restart it, and run:',
      `triptych status --wait 10m${flags}`,
    ];
    return [...(hasAdminToken ? [token] : []), ...(processes.length > 0 ? [keys] : [])];
  }
  if (processes.length === 0) return [];
  // A host cannot replace itself.
  const [place, elsewhere] = cluster.origin.kind === 'host' ? [', each from another host', ' --data DIR'] : ['', flags];
  const commands = processes
    .filter(({ name }) => !processes.some((store) => name === `gateway-${store.name}`))
    .flatMap(({ name, role, address }) => {
      if (address === null) return `triptych members remove ${name}`;
      return role === 'store'
        ? `triptych members replace ${name}`
        : ['triptych invite --role gateway', `triptych members remove ${name}`];
    });
  return [
    [
      "The hosts' keys. A copy of a host's data directory has that host's permissions, and receives every new secret. " +
        `Replace the hosts one at a time${place}:`,
      ...commands.map((command) => command + elsewhere),
    ],
    [
      "The hosts' admin tokens, which work only on their own machine. On each host that you keep:",
      'triptych rotate credential --data DIR',
    ],
  ];
}

function backupRemedies({ schedule: backup, hasBackupKey }: Departure, flags: string): Remedy[] {
  if (backup === null) return [];
  const { to, isEncrypted } = backup;
  const keep = retentionOf(backup);
  const bucket: Remedy = [
    `The bucket's credentials for ${to}, unless you have replaced them. Create new ones at your provider, give them to every host, restart one zone at a time, ` +
      'and then deactivate the old ones.',
  ];
  const key: Remedy = [
    `${isEncrypted ? 'The backup key' : 'The unencrypted backup'}, which reveals all lists and every new token secret. ` +
      `Start a new backup in an empty location; the command creates the key file. ${to} ${isEncrypted ? 'still needs the old key, and ' : ''}` +
      `can be deleted once ${keep === 'forever' ? 'you no longer need its history' : `the new backup is ${keep} old`}:`,
    scheduleCommand(backup, flags),
  ];
  return [...(to.startsWith('s3://') ? [bucket] : []), ...(hasBackupKey ? [key] : [])];
}

const retentionOf = ({ keepMs }: Schedule): string =>
  keepMs === null || keepMs === FOREVER_MS ? 'forever' : durationText(keepMs);

function scheduleCommand(schedule: Schedule, flags: string): string {
  const { everyMs, bytesPerSecond } = schedule;
  const rate = bytesPerSecond === DEFAULT_BYTES_PER_SECOND ? '' : ` --mb-per-second ${bytesPerSecond / 1e6}`;
  return `triptych backup schedule --to NEW_LOCATION --key-file NEW_KEY_FILE --every ${durationText(everyMs)} --keep ${retentionOf(schedule)}${rate}${flags}`;
}
