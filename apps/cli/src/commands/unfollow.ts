/** `triptych lists unfollow`. A stopped follower looks like a broken one, so its lag grows until an operator retires it. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Command } from '@commander-js/extra-typings';
import { lastValueFrom } from 'rxjs';
import { ID_PATTERN, type Item, LEASE_EXPIRY_MS, LEASE_RENEW_MS, progressRow } from '@app/contracts';
import { ScanFeed } from '@app/followers';
import { type ListStore, progressPrefixes, readList, type TableScan } from '@app/list-store';
import { CommandError, UsageError } from '@app/terminal';
import { confirm, yesOption } from '../confirm.js';
import type { Context } from '../context.js';
import { runJob } from '../list-job.js';
import { withClusterOptions } from '../options.js';
import { callContext } from './list-options.js';
import { patiently } from './live-rows.js';

export const unfollow = (context: Context) =>
  withClusterOptions(new Command('unfollow'))
    .description('remove the progress of a follower that has stopped for good, so that its lag is no longer reported')
    .argument('<list>', 'the name of the list, as status shows it')
    .argument('<follower>', 'the name of the follower')
    .option('--application <name>', 'the application that ran the follower, if status shows one')
    .addOption(yesOption())
    .action(async (list, follower, { application = null, ...options }) => {
      const malformed = [list, follower, application].find((name) => name !== null && !ID_PATTERN.test(name));
      if (malformed !== undefined) throw new UsageError(`${JSON.stringify(malformed)} is not a valid name`);
      const label = `follower ${follower} of list ${list}${application === null ? '' : ` in ${application}`}`;
      await confirm(context, options, `removes the progress of the ${label}. If it runs again, it starts from every owner`);
      const audit = { action: `remove ${label}`.slice(0, 100) };
      return runJob(context, { ...options, audit, workers: 1 }, async ({ engine }, { output, signal }) => {
        const row = progressRow(list, application);
        const readIn = async (store: ListStore & TableScan) => {
          const items = await lastValueFrom(patiently(() => readList(store, row, callContext)));
          const prefixes = progressPrefixes(follower, list, store.changes?.storeId() ?? ScanFeed.STORE_ID);
          return items.filter(({ item }) => prefixes.some((prefix) => item.startsWith(prefix))).map((one) => ({ ...one, store }));
        };
        // A follower that stopped before a cutover has its progress in the store that is no longer serving.
        const stores = Object.values(engine.sides).flatMap((side) => side?.store ?? []);
        const read = async () => (await Promise.all(stores.map(readIn))).flat();
        const items = await read();
        if (items.length === 0) throw new CommandError(`there is no ${label}; triptych status lists the followers`);
        if (await isRunning(items, read, signal)) throw new CommandError(`the ${label} is still running: stop it first`);
        for (const { item, store } of items)
          await lastValueFrom(
            patiently(() => store.write({ ...row, item, operation: { kind: 'remove' }, level: 'QUORUM' }, callContext())),
          );
        output.print(`Removed the ${label}.`);
        return true;
      });
    });

/** A process that has died leaves its lease behind. Only a lease that stays unchanged until it expires shows that. */
async function isRunning(items: readonly Item[], read: () => Promise<Item[]>, signal: AbortSignal | undefined): Promise<boolean> {
  const leases = leasesIn(items);
  for (let waitedMs = 0; leases !== '' && waitedMs <= LEASE_EXPIRY_MS; waitedMs += LEASE_RENEW_MS) {
    await sleep(LEASE_RENEW_MS, undefined, { signal });
    if (leasesIn(await read()) !== leases) return true;
  }
  return false;
}

const leasesIn = (items: readonly Item[]): string =>
  items.flatMap(({ item, value }) => (item.split('.')[2] === 'member' ? `${item}=${value.join()}` : [])).join();
