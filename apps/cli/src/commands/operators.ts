import { Command } from '@commander-js/extra-typings';
import { ADMIN_API, type AuditEntry, callTo } from '@app/admin-api';
import { Contexts, LEAVING_GUIDE, linesAfterRevocation, readDepartures } from '@app/cluster-admin';
import { tableOf } from '@app/terminal';
import { confirm, yesOption } from '../confirm.js';
import type { Context } from '../context.js';
import { connect, jsonOption, report, withClusterOptions } from '../options.js';
import { runJob } from '../list-job.js';
import { hasStoredAudit, storedAudit } from '../stored-audit.js';

const timeoutMs = 10_000;

export function operators(context: Context): Command {
  const group = new Command('operators')
    .summary('list and revoke the credentials of operators')
    .description('Lists and revokes the credentials of operators. `triptych invite --operator` creates one.');
  withClusterOptions(group.command('list', { isDefault: true }))
    .description('list the operators and their roles')
    .addOption(jsonOption())
    .action(async (options) => {
      const cluster = await connect(options, context);
      const call = callTo(ADMIN_API.operators, { timeoutMs });
      const all = (await cluster.call(call)).operators;
      report(
        context,
        options.json,
        all,
        tableOf([['name', 'role', 'key'], ...all.map(({ name, role, key }) => [name, role, key])]),
      );
    });
  withClusterOptions(group.command('revoke'))
    .summary("revoke an operator's credential, and name the secrets that remain")
    .description(
      "Revokes an operator's credential and unused join tokens. For an admin, it then names each secret that they may still hold, " +
        'with the commands that replace it. Repeat the command to see what remains.',
    )
    .argument('<name>', 'the name of an operator')
    .addOption(yesOption())
    .action(async (name, options) => {
      await confirm(context, options, `revokes the credential of the operator ${name}`, 'always');
      const cluster = await connect(options, context);
      await cluster.call(callTo(ADMIN_API.revokeOperator, { parameters: { name }, timeoutMs }));
      context.output.print(`The credential of ${name} is revoked.`);
      // This call fails if the operator has revoked their own credential.
      const departures = await readDepartures(cluster).catch(() => undefined);
      if (departures === undefined) return context.output.print(`${name} may still hold other secrets: see ${LEAVING_GUIDE}.`);
      const departure = departures.find((one) => one.name === name);
      if (departure === undefined) return;
      const lines = linesAfterRevocation(cluster, departure, (clusterId) => onlyContextOf(clusterId, context));
      for (const line of lines) context.output.print(line);
    });
  return group;
}

/** Returns undefined if several contexts have the cluster id, because a copy of a cluster shares it. */
function onlyContextOf(clusterId: string, { environment }: Context): string | undefined {
  const contexts = new Contexts(environment);
  const names = contexts.names().filter((name) => contexts.read(name).clusterId === clusterId);
  return names.length === 1 ? names[0] : undefined;
}

export const audit = (context: Context) =>
  withClusterOptions(new Command('audit'))
    .summary('show who changed what')
    .description('Lists the last 1,000 changes that were made through the admin API, oldest first.')
    .addOption(jsonOption())
    .action(async (options) => {
      const cluster = await connect(options, context);
      const show = (entries: readonly AuditEntry[]): void => {
        const rows = entries.map(({ at, by, via, outcome, call, body = '' }) => [at, by, via, outcome, `${call} ${body}`.trim()]);
        report(context, options.json, entries, tableOf([['at', 'by', 'via', 'outcome', 'call'], ...rows]));
      };
      if (!hasStoredAudit(cluster)) return show((await cluster.call(callTo(ADMIN_API.audit, { timeoutMs }))).entries);
      return runJob(context, { ...options, workers: 1 }, async ({ engine }) => {
        show(await storedAudit(engine.store));
        return true;
      });
    });
