import { Argument } from '@commander-js/extra-typings';
import type { ClusterConnection } from '@app/cluster-admin';
import { localPath } from '@app/environment';
import { otherSide, type Side } from '@app/migration';
import { type Connection, Migration, nextStep, statusLines } from '@app/migration-control';
import { CommandError, UsageError, userName } from '@app/terminal';
import type { Context } from '../context.js';
import { pacedCommand, rejectConflicts, runJob } from '../list-job.js';
import { jsonOption, report } from '../options.js';

export function migrate(context: Context) {
  // Every subcommand accepts the pacing options, because scripts pass the same options to all steps.
  const command = pacedCommand('migrate')
    .summary('move lists between engines without downtime')
    .description('Moves all lists between Cassandra and the built-in engine while devices continue to use them.')
    .configureHelp({ showGlobalOptions: true });
  /** A step fails by returning false. */
  const run = (
    step: (migration: Migration, cluster: ClusterConnection, engine: Connection['engine']) => Promise<boolean | void>,
    json = false,
  ): Promise<void> =>
    runJob(context, { ...command.opts(), json }, async (connection, ports, cluster) => {
      return (await step(new Migration(connection, userName(), ports), cluster, connection.engine)) ?? true;
    });

  command
    .command('status', { isDefault: true })
    .summary('show the state of the migration')
    .description('Shows which store is serving, how far the copy has progressed, and which step is safe to run next.')
    .addOption(jsonOption())
    .action(({ json }) =>
      run(async (migration) => {
        const status = await migration.status();
        report(context, json, { ...status, next: nextStep(status) }, statusLines(status, Date.now()));
      }),
    );
  command
    .command('copy')
    .summary('backfill the other store, and keep it up to date')
    .description('Copies all lists to the store that is not serving, and then copies changes until you stop it. It is resumable.')
    .option('--once', 'exit as soon as all lists have been copied')
    .action(({ once = false }) => run((migration) => migration.copy({ once })));
  command
    .command('check')
    .summary('compare all lists in both stores')
    .description('Compares all lists in both stores. Exits with 1 if any list differs and has not been repaired.')
    .option('--repair', 'overwrite the lists that differ with those of the serving store')
    .option('--report <file>', 'file for the differences, as one JSON object per list', 'differences.jsonl')
    .addOption(jsonOption())
    .action(({ repair = false, report: file, json }) => {
      const options = { repair, report: localPath(file, '--report') };
      return run(async (migration) => {
        const result = await migration.check(options);
        report(context, json, result, []);
        return result.unrepairedLists === 0;
      }, json);
    });
  command
    .command('shadow')
    .summary('send shadow traffic to the other store')
    .description('Repeats the requests of a percentage of users on the store that is not serving. Devices do not wait for it.')
    .option('--writes <percent>', 'percentage of users whose writes are repeated, such as 5%', readShare('--writes'))
    .option('--reads <percent>', 'percentage of users whose reads are repeated and compared, such as 5%', readShare('--reads'))
    .action(({ writes, reads }) =>
      run((migration) =>
        migration.setShadowTraffic({
          ...(writes !== undefined && { shadowWrites: writes }),
          ...(reads !== undefined && { shadowReads: reads }),
        }),
      ),
    );
  command
    .command('both')
    .summary('turn dual writes on or off')
    .description('Turns dual writes on or off. While they are on, a write is acknowledged only once both stores have it.')
    .addArgument(new Argument('<state>', 'whether to write to both stores').choices(['on', 'off'] as const))
    .action((state) =>
      run(async (migration, cluster, engine) => {
        if (state === 'on') await requireNoApplications(cluster, engine);
        await migration.setDualWrites(state === 'on');
      }),
    );
  command
    .command('serve')
    .summary('cut over to the new store, or back to the old one')
    .description('Copies the remaining differences, holds writes briefly, and switches the serving store. Requires dual writes.')
    .addArgument(new Argument('<store>', 'the store that is to serve devices').choices(['new', 'old'] as const))
    .action((side) =>
      run(async (migration, cluster, engine) => {
        await requireNoApplications(cluster, engine, side);
        return migration.cutOver(side);
      }),
    );
  return rejectConflicts(command);
}

/**
 * Rejects a step toward Cassandra, which would lack the writes of an application's replicas.
 * @param target default: the store that is not serving
 */
export async function requireNoApplications(
  cluster: ClusterConnection,
  engine: Connection['engine'],
  target: Side = otherSide(engine.migration!.plan.serving),
): Promise<void> {
  if (engine.sides[target]?.engine !== 'cassandra') return;
  if (!cluster.hasCredential || cluster.origin.kind === 'local') return;
  const [first] = (await cluster.status()).credentials ?? [];
  if (first === undefined) return;
  throw new CommandError(`${first.application} cannot follow a migration: run it as a gateway, and revoke its credentials first`);
}

const readShare =
  (option: string) =>
  (text: string): number => {
    const share = /^\d{1,3}(\.\d{1,2})?%$/.test(text) ? Number(text.slice(0, -1)) / 100 : NaN;
    if (share <= 1) return share;
    throw new UsageError(`${option} is ${JSON.stringify(text)}: expected a percentage such as 5%`);
  };
