/** The commands that create the data directory of a host. */
import { text as readText } from 'node:stream/consumers';
import { Command, type OptionValues } from '@commander-js/extra-typings';
import { readJoinToken } from '@app/cluster-agent';
import { type HostAddress, initConfiguration, joinConfiguration } from '@app/environment';
import { initHost, joinHost, PORTS_PER_WORKER } from '@app/host';
import type { Context } from '../context.js';

const withHostOptions = <Args extends unknown[], Options extends OptionValues>(command: Command<Args, Options>) =>
  command
    .option('--zone <name>', 'the availability zone of this host (required)')
    .option('--advertise <host>', 'the host name or IP address at which other hosts reach this host (required)')
    .option('--data <dir>', 'the data directory to create (required, unless TRIPTYCH_DATA is set)')
    .option('--port <n>', 'the HTTP port; the host also uses the next five ports (default: 3000)')
    .option(
      '--workers <n>',
      'the number of workers, 1 to 64; each additional worker uses six more ports (default: one for each core, up to 16)',
    );

export const init = ({ environment, output }: Context) =>
  withHostOptions(new Command('init'))
    .summary('create a cluster on its first host')
    .description(
      "Creates a cluster, with its keys and its certificate authority, in this host's data directory. Specify the three " +
        '--auth-* options for your identity provider, or --no-auth. Hosts that join later receive these settings.',
    )
    .option('--cluster <id>', 'the name of the cluster (default: a random name)')
    .option('--region <name>', 'the name of the region (default: local)')
    .option(
      '--store-id <id>',
      'to create a further region: the store id that `triptych region status` shows in an existing region',
    )
    .option('--auth-issuer <iss>', 'the `iss` of the access tokens to accept')
    .option('--auth-audience <aud>', 'the `aud` of the access tokens to accept')
    .option('--auth-keys <url|file>', "the identity provider's JSON Web Key Set")
    .option('--no-auth', 'let every caller read and change every list')
    .option('--await-restore', 'serve no lists until `triptych restore` has restored a backup')
    .action(async ({ awaitRestore = false, ...flags }) => {
      const cluster = initConfiguration(flags, environment);
      const { clusterId, store, workers } = await initHost(cluster, awaitRestore);
      const data = dataFlag(cluster.directory);
      output.print(`Created the cluster ${clusterId}. This host is ${store}, in the zone ${cluster.zone}.`);
      printWorkers(output, workers, cluster.address);
      if (cluster.authKeys === null) output.print('Access control is off: every caller can read and change every list.');
      output.print(`Next, start this host:                  triptych serve ${data}`);
      output.print(`Then invite hosts in two more zones:    triptych invite ${data}`);
      if (awaitRestore) output.print(`Once three zones run, restore a backup: triptych restore --from BACKUP ${data}`);
      if (cluster.variables.TRIPTYCH_STORE_ID !== undefined)
        output.print('Finally, link the regions:              triptych region link OTHER');
    });

export const join = ({ environment, output }: Context) =>
  withHostOptions(new Command('join').argument('<token>', 'what `triptych invite` printed, or - to read it from standard input'))
    .summary('add this host to a cluster')
    .description("Redeems a join token, and stores this host's name, keys and settings in its data directory.")
    .option('--new-zone', 'add --zone to a cluster that has three other zones')
    .action(async (token, { newZone, ...flags }) => {
      const host = joinConfiguration(flags, environment);
      const { clusterId, store, gateway, workers } = await joinHost(
        readJoinToken(token === '-' ? await readText(process.stdin) : token),
        host,
        newZone,
      );
      output.print(`Joined the cluster ${clusterId}. This host is ${store ?? gateway}, in the zone ${host.zone}.`);
      printWorkers(output, workers, host.address);
      output.print(`Next, start this host: triptych serve ${dataFlag(host.directory)}`);
    });

function printWorkers(output: Context['output'], workers: number, { port }: HostAddress): void {
  if (workers === 1) return;
  const lastPort = port + PORTS_PER_WORKER * workers - 3;
  output.print(`It will run ${workers} workers. The other hosts must be able to reach its ports ${port + 1} to ${lastPort}.`);
}

/** Quotes the directory for a shell, if necessary. */
const dataFlag = (directory: string): string =>
  `--data ${/^[\w@%+=:,./-]+$/.test(directory) ? directory : `'${directory.replaceAll("'", String.raw`'\''`)}'`}`;
