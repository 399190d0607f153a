/** `triptych lists tighten`. A stricter limit deletes data, so it takes effect only through this command (F41). */
import { lastValueFrom } from 'rxjs';
import { type ClusterChoice, openCluster, surveyCluster } from '@app/cluster-admin';
import { readRow } from '@app/list-store';
import type { Connection, JobPorts } from '@app/migration-control';
import { declaredRow, type NamedList } from '@app/privacy';
import {
  AgreedTime,
  covers,
  isLimited,
  listIdOf,
  type ListLimits,
  readLimits,
  sameLimits,
  tightenLimits,
  withinLimits,
} from '@app/retention';
import { CommandError, counted, UsageError } from '@app/terminal';
import { systemClock } from '@app/time';
import { confirm, yesOption } from '../confirm.js';
import type { Context } from '../context.js';
import { pacedCommand, runJob } from '../list-job.js';
import { callContext, listNamed } from './list-options.js';
import { forEachRow, patiently } from './live-rows.js';

type Engine = Connection['engine'];

const wholeNumber =
  (option: string) =>
  (text: string): number => {
    if (/^\d{1,15}$/.test(text)) return Number(text);
    throw new UsageError(`${option} is ${JSON.stringify(text)}: expected a whole number, as in the list's declaration`);
  };

export const tighten = (context: Context) =>
  pacedCommand('tighten')
    .description('put a stricter limit in force that an application has declared; first counts the items that it will delete')
    .argument('<list>', 'the name of the list')
    .option('--keep-newest <n>', 'the declared keepNewest', wholeNumber('--keep-newest'))
    .option('--expire-after-ms <ms>', 'the declared expireAfterMs', wholeNumber('--expire-after-ms'))
    .addOption(yesOption())
    .action(async (name, { keepNewest, expireAfterMs, ...options }) => {
      const limits = { keepNewest, expireAfterMs };
      if (!isLimited(limits)) throw new UsageError('pass --keep-newest, --expire-after-ms or both, as the list declares them');
      let effect: string | null = null;
      await runJob(context, options, async ({ engine }, ports) => {
        await requireNoLooser(context, options, idOf(await listNamed(engine, name)), limits);
        effect = await effectOf(engine, name, limits, ports);
        ports.output.print(effect ?? `${name} already has ${described(limits)}.`);
        return true;
      });
      if (effect === null) return;
      await confirm(context, options, `deletes the items of ${name} beyond ${described(limits)}. Only a backup can restore them`);
      const audit = { action: `tighten list ${name} to ${described(limits)}`.slice(0, 100) };
      await runJob(context, { ...options, audit }, async ({ engine }, { output }) => {
        const list = idOf(await listNamed(engine, name));
        await lastValueFrom(patiently(() => tightenLimits(engine.store, list, limits, callContext, systemClock.wallMs())));
        output.print(`${name} now has ${described(limits)}. Every process applies it within a minute.`);
        return true;
      });
    });

const idOf = (list: NamedList): string => listIdOf(declaredRow(list, 'any')) ?? '';

const described = (limits: ListLimits): string =>
  Object.entries(limits)
    .flatMap(([option, value]) => (value === undefined ? [] : `${option} ${value}`))
    .join(' and ') || 'no limit';

/** Such a process would put its own limit in force again. Without remote operation, the processes cannot be asked. */
async function requireNoLooser({ environment }: Context, choice: ClusterChoice, id: string, limits: ListLimits): Promise<void> {
  const survey = await openCluster({ data: choice.data, context: choice.context }, environment)
    .then(surveyCluster)
    .catch(() => null);
  for (const [name, { declaredLimits = [] }] of survey?.gateways ?? [])
    for (const { list, ...declared } of declaredLimits)
      if (list === id && !covers(limits, declared))
        throw new CommandError(
          `${name} still declares ${described(declared)}: deploy ${described(limits)} to every process first`,
        );
}

/** Returns a sentence that counts the items which only the new limits delete, or null if they are in force already. */
async function effectOf(engine: Engine, name: string, limits: ListLimits, ports: JobPorts): Promise<string | null> {
  const { store } = engine;
  const list = await listNamed(engine, name);
  const all = (await lastValueFrom(patiently(() => readLimits(store, callContext, systemClock.wallMs())))).get(idOf(list)) ?? [
    {},
  ];
  if (!all.some((other) => sameLimits(other, limits)))
    throw new CommandError(
      `no process has declared ${name} with ${described(limits)} in the last hour. Deploy that limit first, or choose one of ` +
        `the declared ones: ${all.map(described).join('; ')}`,
    );
  if (all.length === 1) return null;
  const time = new AgreedTime(store.retention!, systemClock);
  const count = { items: 0, owners: 0 };
  await forEachRow(engine, list, ports, async (key) => {
    const nowMs = await lastValueFrom(patiently(() => time.now()));
    const { items } = await lastValueFrom(
      patiently(() => readRow(store, { ...key, level: 'QUORUM', forLimits: true }, callContext)),
    );
    const deleted = withinLimits(items, all, nowMs).length - withinLimits(items, [limits], nowMs).length;
    count.items += deleted;
    count.owners += Math.sign(deleted);
  });
  const owners = counted(count.owners, list.isShared ? 'group' : 'user');
  return `With ${described(limits)}, ${name} deletes ${counted(count.items, 'item')} of ${owners} that it keeps today.`;
}
