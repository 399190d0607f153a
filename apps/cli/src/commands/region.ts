import { Command } from '@commander-js/extra-typings';
import { lastValueFrom } from 'rxjs';
import {
  type ClusterChoice,
  type ClusterConnection,
  linkRegions,
  openCluster,
  readRegionStatus,
  regionLines,
  serveRegion,
  unlinkGoneRegion,
  surveyCluster,
  trustedGateways,
  unlinkRegion,
} from '@app/cluster-admin';
import { applyMissedErasures, LatestErasures, partsOfSubject, readErasures } from '@app/privacy';
import { CommandError, commandTo, counted } from '@app/terminal';
import { confirm, yesOption } from '../confirm.js';
import type { Context } from '../context.js';
import { runJob } from '../list-job.js';
import { connect, jsonOption, report, withClusterOptions } from '../options.js';
import { callContext, registerAll } from './list-options.js';
import { patiently } from './live-rows.js';
import { dns, drain } from './region-dns.js';

const OTHER = 'the name of a context, or the path of a data directory, which must contain a slash';

export function region(context: Context): Command {
  const { environment, output } = context;
  const group = new Command('region')
    .summary('link, drain and unlink regions, and show their watermarks')
    .description('Each region is a cluster. Linked regions replicate all lists to each other, and each serves reads and writes.');
  const subcommand = (name: string, description: string) => withClusterOptions(group.command(name).description(description));
  const choiceOf = (other: string): ClusterChoice => (other.includes('/') ? { data: other } : { context: other });
  const open = (other: string): Promise<ClusterConnection> => openCluster(choiceOf(other), environment);

  subcommand('status', 'show the drain status, links and watermarks of this region')
    .addOption(jsonOption())
    .action(async ({ json, ...choice }) => {
      const view = await readRegionStatus(await connect(choice, context));
      const lines = regionLines(view);
      const identity = `cluster ${view.clusterId}, store id ${view.storeId}`;
      report(context, json, view, [
        identity,
        ...(lines.length > 0 ? lines : [`region ${view.name} is serving, and has no links`]),
      ]);
    });
  subcommand('link', 'link this region and all the others to each other, and wait until a new region has copied the rows')
    .argument('<other...>', OTHER)
    .action(async (others, choice) => {
      const choices = [choice, ...others.map(choiceOf)];
      const beforeRelink = (from: number, to: number): Promise<void> => passErasures(context, choices[from]!, choices[to]!);
      const clusters = await Promise.all([connect(choice, context), ...others.map(open)]);
      await requireSameAccess(clusters);
      return linkRegions(clusters, output, { beforeRelink });
    });
  subcommand('unlink', 'wait for the last writes of a drained region, and remove its link to this region')
    .argument('<other>', `${OTHER}; with --gone, the name of the region`)
    .option('--gone', 'the other region is permanently lost: remove the link without waiting for its writes')
    .addOption(yesOption())
    .action(async (other, { gone, ...choice }) => {
      const effect = `removes the link to ${other}`;
      if (gone)
        return unlinkGoneRegion(await connect(choice, context), other, output, (risk) =>
          confirm(context, choice, `${effect}. ${risk}`),
        );
      await confirm(context, choice, `${effect}, whose later writes stay there`, 'always');
      return unlinkRegion(await connect(choice, context), await open(other), output);
    });
  subcommand('serve', 'let a joining region serve clients when no other region remains to link to')
    .addOption(yesOption())
    .action(async (choice) =>
      serveRegion(await connect(choice, context), output, (risk) =>
        confirm(context, choice, `lets the region serve clients. ${risk}`),
      ),
    );
  return group.addCommand(dns(context)).addCommand(drain(context));
}

/** Keeps a link from bringing back the users who were erased in one region while the other was unlinked. */
async function passErasures(context: Context, from: ClusterChoice, to: ClusterChoice): Promise<void> {
  let erasures = new LatestErasures();
  await runJob(context, { data: from.data, context: from.context, workers: 1 }, async ({ engine }) => {
    erasures = await lastValueFrom(patiently(() => readErasures(engine.store, callContext)));
    return true;
  });
  if (erasures.size === 0) return;
  await runJob(context, { data: to.data, context: to.context, workers: 1 }, async ({ engine }, { output }, cluster) => {
    if (Iterator.from(erasures).some(({ user }) => partsOfSubject(user).isGroup)) await registerAll(engine);
    const count = await lastValueFrom(patiently(() => applyMissedErasures(engine.store, erasures, callContext)));
    if (count > 0)
      output.print(`Applied ${counted(count, 'erasure')} that ${(await readRegionStatus(cluster)).name} had missed.`);
    return true;
  });
}

/** An open region would serve the lists of the others to every caller. */
async function requireSameAccess(clusters: readonly ClusterConnection[]): Promise<void> {
  const surveys = await Promise.all(clusters.map((cluster) => surveyCluster(cluster)));
  const gateways = surveys.map(({ record, gateways: reports }) => {
    const asked = trustedGateways(record.processes);
    const answers = asked.flatMap(({ name }) => reports.get(name) ?? []);
    if (asked.length > 0 && answers.length === 0)
      throw new CommandError(`no gateway of ${record.clusterId} responds, so it is unknown whether that region requires tokens`);
    return answers.filter(({ isEmbedded }) => !isEmbedded);
  });
  const guarded = gateways.findIndex((all) => all.some(({ isOpen }) => isOpen === false));
  const open = gateways.findIndex(
    (all, at) => at !== guarded && all.some(({ isOpen, isOpenByChoice }) => isOpen && !isOpenByChoice),
  );
  if (guarded === -1 || open === -1) return;
  const [from, to] = [guarded, open].map((at) => surveys[at]!.record.clusterId);
  throw new CommandError(
    `${from} requires tokens, but ${to} would serve its lists to every caller. Turn on access control there with ${commandTo('auth')}, ` +
      'or give its gateways TRIPTYCH_AUTH=off',
  );
}
