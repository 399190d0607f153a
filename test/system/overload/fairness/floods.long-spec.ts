import { expect, it } from 'vitest';
import { lacks } from '../../../support/capability.js';
import { expectNoFailures, Inconclusive, statusOf } from '../../../support/failed-requests.js';
import { whyNoNamespaces } from '../../../support/hosts/host-network.js';
import { twoApplications } from './two-applications.js';

const POLL = { timeout: 60_000, interval: 500 };

/** If the median request takes this long without a flood, the machine cannot carry the hosts, and leaves nothing to share fairly. */
const SATURATED_MS = 50;

const statusIn = (outcome: string): number | null =>
  /^no response/.test(outcome) ? null : Number.parseInt(outcome) || statusOf({ code: outcome });

it.skipIf(lacks('namespaces', whyNoNamespaces()))(
  'the others are served while an application floods the store, and the operator can see it and limit it',
  async () => {
    const { a, operate, noisy, shop, during } = await twoApplications();
    await during('control', 1_000);
    for (const flood of ['one item', 'watches', 'full list', 'many rows']) {
      const calmMs = (await during('control', 1_000)).requests.map(({ tookMs }) => tookMs).sort((x, y) => x - y);
      const medianMs = Math.round(calmMs[calmMs.length >> 1]!);
      const { requests, floodOutcomes } = await during(flood, 3_000);
      const failed = requests.filter(({ outcome }) => outcome !== 'ok');
      if (failed.length > 0 && medianMs > SATURATED_MS)
        throw new Inconclusive(
          `inconclusive: requests took ${medianMs} ms even before the flood "${flood}". Run the file again.`,
        );
      console.log(`median before the flood "${flood}": ${medianMs} ms`);
      await expectNoFailures(
        failed.map(({ fromMs, tookMs, outcome }) => ({
          fromMs,
          toMs: fromMs + tookMs,
          status: statusIn(outcome),
          what: `${flood}: ${outcome}`,
        })),
      );
      expect(floodOutcomes['ok'], flood).toBeGreaterThan(0);
    }

    const status = await operate('status');
    expect(status).toMatch(/^usage of application noisy: 1\.9 MB, \d+ calls\/s, .* \([1-9]\d* delayed/m);
    expect(status).toMatch(/^usage of list counters: 1\.9 MB, /m);
    expect(status).toMatch(/^usage of list wishes: [1-9][\d.]* kB, /m);
    const scrape = "fetch('http://a.example:3004/metrics').then((response) => response.text()).then(console.log)";
    const { output: metrics } = await a.start(process.execPath, '-e', scrape).ended;
    expect(metrics).toMatch(/^triptych_list_calls_total\{application="noisy",list="counters".*\} [1-9]/m);
    expect(metrics).toMatch(/^triptych_list_bytes\{list="counters".*\} 1\d{6}$/m);
    expect(metrics).toMatch(/^triptych_application_bytes\{application="shop".*\} [1-9]/m);

    const write = { user: 'ann', item: 'heat', value: 'x' };
    await operate('settings', 'application.noisy.storage=1.7MB');
    await expect.poll(() => noisy('call', 'set', write), POLL).toBe('LIST_FULL');
    expect(await operate('status')).toContain('usage of application noisy: 1.9 MB of 1.7 MB, so its adds fail');
    expect(await shop('call', 'set', write)).toBe('ok');
    for (const user of ['full-1', 'full-2', 'full-3']) await expect.poll(() => noisy('call', 'clear', { user }), POLL).toBe('ok');
    await expect.poll(() => noisy('call', 'set', write), POLL).toBe('ok');

    await operate('settings', 'application.noisy.rate=1');
    const isLimited = ({ ok = 0, TOO_MANY_REQUESTS = 0 }): boolean => ok < 30 && TOO_MANY_REQUESTS > 30;
    await expect.poll(async () => (await during('full list', 1_000)).floodOutcomes, POLL).toSatisfy(isLimited);
  },
);
