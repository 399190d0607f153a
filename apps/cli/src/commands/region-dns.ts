import { Command, Option } from '@commander-js/extra-typings';
import {
  applyPlan,
  drainRegion,
  makePlan,
  type ManagedName,
  type Plan,
  planLines,
  planResult,
  reachRegion,
  readDnsFile,
  undoDrain,
  unsafeReason,
} from '@app/dns';
import { CommandError, readDuration, UsageError } from '@app/terminal';
import { systemClock as clock } from '@app/time';
import type { Context } from '../context.js';
import { connect, report, withClusterOptions } from '../options.js';

const planning = (name: string) =>
  new Command(name)
    .requiredOption('--dns <file>', 'the JSON file that describes the name, its regions and its DNS providers')
    .option('--apply <plan>', 'apply the plan with this id, if it is still current')
    .option('--timeout <duration>', 'how long to wait at each step', '10m')
    .addOption(new Option('--json', 'print the plan as JSON').conflicts('apply'));

export const dns = (context: Context) =>
  planning('dns')
    .description('show a plan that makes a DNS name point to the regions in a file, and apply it on request')
    .action(async (options) => {
      const waiting = { clock, output: context.output, timeoutMs: readDuration('--timeout', options.timeout) };
      const managed = readDnsFile(options.dns);
      const plan = await makePlan(managed, { kind: 'sync' });
      if (!review(context, managed, plan, options, [], unsafeReason(plan))) return;
      if (!(await applyPlan(managed.name, plan, waiting))) context.exitCode = 1;
    });

export const drain = (context: Context) =>
  withClusterOptions(planning('drain'))
    .summary('move devices away from a region, or back to it')
    .description(
      'Shows a plan that removes a region from DNS. With --apply, changes DNS, waits for the TTL, closes the streams and ' +
        'connections of the region, and waits until its traffic has moved. Select the cluster of that region. If it does not ' +
        'respond, only DNS changes.',
    )
    .argument('<region>', 'the name of the region')
    .option('--undo', 'return the region to service, once it is healthy')
    .addOption(new Option('--dns-only', 'do not contact the cluster').conflicts(['data', 'context']))
    .option('--max-rate <requests>', 'requests per second at which the traffic counts as moved', readRate, 1)
    .action(async (region, options) => {
      const { output } = context;
      const timeoutMs = readDuration('--timeout', options.timeout);
      const managed = readDnsFile(options.dns);
      const plan = await makePlan(managed, { kind: options.undo ? 'undo' : 'drain', region });
      const { gateways, lines } = options.dnsOnly
        ? { gateways: null, lines: [] }
        : await reachRegion(await connect(options, context), region, clock, output);
      // A drained region is unhealthy until the undo has begun, so an undo is checked when it is applied.
      if (!review(context, managed, plan, options, lines, options.undo ? null : unsafeReason(plan))) return;
      const run = options.undo ? undoDrain : drainRegion;
      if (!(await run(plan, { managed, region, gateways, maxRate: options.maxRate, clock, output, timeoutMs })))
        context.exitCode = 1;
    });

/**
 * Prints the plan, and returns whether to apply it.
 * @throws CommandError if it is unsafe, or not the plan that `--apply` names
 */
function review(
  context: Context,
  { name }: ManagedName,
  plan: Plan,
  { apply, json }: { readonly apply?: string; readonly json?: boolean },
  notes: readonly string[],
  unsafe: string | null,
): boolean {
  report(context, json, { ...planResult(plan), notes, unsafe }, [...planLines(name, plan), ...notes]);
  if (unsafe !== null) throw new CommandError(`this plan cannot be applied: ${unsafe}`);
  if (apply === plan.id) return true;
  if (apply !== undefined)
    throw new CommandError(
      `${JSON.stringify(apply)} is not the current plan, so nothing was changed: the plan above is ${plan.id}`,
    );
  if (!json) context.output.print(`nothing was changed; to apply this plan, repeat the command with --apply ${plan.id}`);
  return false;
}

function readRate(text: string): number {
  if (/^\d{1,9}(\.\d+)?$/.test(text)) return Number(text);
  throw new UsageError(`--max-rate is ${JSON.stringify(text)}: expected a number of requests per second`);
}
