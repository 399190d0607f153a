/** The summary that `triptych start` prints when the cluster is ready: processes, URLs, and commands to try. */
import path from 'node:path';
import { commandTo, shellQuoted, tableOf } from '@app/terminal';
import { cellsOf, type ProcessRecord } from '@app/cluster-admin';
import type { LocalRegion } from '../regions/region-group.js';

const FILM = 'inception-2010';

export interface Announced {
  readonly processes: readonly ProcessRecord[];
  readonly dataDirectory: string;
  /** All regions, beginning with this one. */
  readonly regions?: readonly LocalRegion[];
  readonly tvUrl: string | null;
  readonly consoleUrl: string | null;
  /** Whether requests need a token from this cluster. */
  readonly hasAuth: boolean;
  /** Whether requests need a token from an external identity provider. */
  readonly hasIdentityProvider: boolean;
}

/** @param isOwnGateway whether the gateways run a team's application, which may lack the favorites */
export function announcementOf(cluster: Announced, isOwnGateway = false): string[] {
  const { processes, dataDirectory, hasAuth, hasIdentityProvider } = cluster;
  const [first, ...others] = cluster.regions ?? [];
  const [balanced = ''] = urlsOf(processes, 'round-robin');
  const gateways = urlsOf(processes, 'gateway');
  const data = dataDirectory === path.resolve('.triptych') ? [] : ['--data', shellQuoted(dataDirectory)];
  const list = '/v1/users/ann/favorites';
  const curl = hasAuth || hasIdentityProvider ? 'curl -H "Authorization: Bearer $TOKEN"' : 'curl';
  const requests = [
    `  ${curl} -X PUT ${gateways[0]}${list}/${FILM}`,
    `  ${curl} ${gateways[1 % gateways.length]}${list}`,
    `  ${curl} ${balanced}${list}`,
    ...others.map(({ name, processes: own }) => `  ${curl} ${urlsOf(own, 'round-robin')[0]}${list}   # in ${name}`),
  ];
  return [
    ...(others.length === 0 ? linesOf(cluster) : [first!, ...others].flatMap((one) => [`Region ${one.name}`, ...linesOf(one)])),
    isOwnGateway
      ? `Try your routes at ${balanced}/docs`
      : 'Try it: add a film through one zone, then read the list through another and through the round robin.',
    ...(hasAuth ? [`  TOKEN=$(${commandTo('token', 'ann', ...data)})`] : []),
    ...(hasIdentityProvider ? ['  TOKEN=...   a token from your identity provider for the user ann'] : []),
    ...(isOwnGateway ? [] : requests),
  ];
}

function linesOf({
  processes,
  dataDirectory,
  tvUrl,
  consoleUrl,
}: Pick<Announced, 'processes' | 'dataDirectory' | 'tvUrl' | 'consoleUrl'>): string[] {
  const [balanced = ''] = urlsOf(processes, 'round-robin');
  const gateways = urlsOf(processes, 'gateway');
  return [
    ...tableOf([
      ['name', 'role', 'zone', 'pid', 'port', 'admin port'],
      ...processes.map((process) => [...cellsOf(process), String(process.adminPort ?? '-')]),
    ]),
    '',
    ...(tvUrl === null ? [] : [`TV              ${tvUrl}`]),
    `Data and logs   ${dataDirectory}`,
    `Gateways        ${gateways.join('  ')}`,
    `Round robin     ${balanced}`,
    `API docs        ${gateways[0]}/docs`,
    ...(consoleUrl === null ? [] : [`Console         ${consoleUrl}`]),
    '',
  ];
}

const urlsOf = (processes: readonly ProcessRecord[], role: ProcessRecord['role']): string[] =>
  processes.filter((process) => process.role === role).map(({ host, port }) => `http://${host}:${port}`);
