import { describe, expect, it } from 'vitest';
import { plainOutput } from '@app/terminal';
import { linkRegions, serveRegion } from './link-regions.js';
import { readRegionStatus } from './read-regions.js';
import type { RegionConnection } from './region-steps.js';
import { unlinkRegion } from './unlink-region.js';

const HOUR_MS = 3_600_000;
const output = plainOutput(() => {});

type Call = { method: string; path: string; body?: { force?: boolean } };

interface Options {
  readonly clusterId?: string;
  readonly state?: string;
  readonly linkedTo?: string;
  readonly managesCertificates?: boolean;
  /** The clock of each store node. */
  readonly clocksMs?: readonly number[];
  /** The watermark at each poll. Null removes the link. */
  readonly watermarksMs?: readonly (number | null)[];
}

/** A drained production region that records the calls that change it, each with the watermark at that time. */
function region(name: string, options: Options = {}): RegionConnection & { readonly changes: string[] } {
  const {
    clusterId = name,
    state = 'serving',
    linkedTo,
    managesCertificates = true,
    clocksMs = [0],
    watermarksMs = [0],
  } = options;
  const stores = clocksMs.map((nowMs, at) => ({ name: `a${at}`, role: 'store', state: 'running', nowMs }));
  const changes: string[] = [];
  let pollCount = 0;
  const respond = async (store: (typeof stores)[0] | null, { method, path, body }: Call) => {
    if (path === 'regions' && store === stores[0]) pollCount++;
    const watermarkMs = watermarksMs[Math.min(pollCount, watermarksMs.length) - 1];
    if (method !== 'GET') return changes.push(`${path} at ${watermarkMs}${body?.force ? ', forced' : ''}`);
    const links = linkedTo && watermarkMs !== null ? [{ name: linkedTo, clusterId: linkedTo, watermarkMs }] : [];
    return {
      regions: { name, clusterId, storeId: 'us', state, epoch: 1, contacts: [], links, nowMs: store?.nowMs },
      members: { epoch: 1, members: stores.map(({ name: node }) => ({ node })) },
      cluster: { tls: 'required', managesCertificates, processes: [] },
      state: { drained: true },
    }[path];
  };
  const processes = [...stores, { name: 'gateway-a', role: 'gateway', state: 'running' }];
  const connection = {
    needsTlsBetweenRegions: true,
    status: async () => ({ clusterId, processes }),
    admin: respond,
    call: (call: Call) => respond(null, call),
  };
  return { ...(connection as unknown as RegionConnection), changes };
}

it.each([null, { drained: false, settingsVersion: 99 }])('a region is drained although a replica reports %j', async (reply) => {
  const [us, plain] = [region('us', { linkedTo: 'eu', watermarksMs: [1] }), region('eu', { linkedTo: 'us' })];
  const record = await plain.status();
  const processes = [...record.processes, { ...record.processes.at(-1)!, name: 'shop-1', replicaOf: 'shop' }];
  const eu: RegionConnection = {
    ...plain,
    status: async () => ({ ...record, processes }),
    admin: (process, call) => (process.name === 'shop-1' ? Promise.resolve(reply as never) : plain.admin(process, call)),
  };
  expect((await readRegionStatus(eu)).drained).toBe(true);
  const warnings: string[] = [];
  await unlinkRegion(us, eu, { ...output, warn: (line) => warnings.push(line) });
  expect(warnings).toContainEqual(expect.stringContaining('shop-1'));
});

describe('unlinkRegion', () => {
  it("waits until the watermark has passed the clocks of all store nodes, although the operator's clock is behind", async () => {
    const nowMs = Date.now() + HOUR_MS;
    const watermarksMs = [nowMs - 1, nowMs - 1, nowMs + 10, nowMs + 21];
    const us = region('us', { linkedTo: 'eu', clocksMs: [nowMs, nowMs + 20], watermarksMs });
    await unlinkRegion(us, region('eu', { linkedTo: 'us' }), output);
    expect(us.changes[0]).toBe(`regions/unlink at ${nowMs + 21}`);
  });

  it('fails if the link is removed during the wait', async () => {
    const us = region('us', { linkedTo: 'eu', clocksMs: [5], watermarksMs: [1, 1, null] });
    await expect(unlinkRegion(us, region('eu', { linkedTo: 'us' }), output)).rejects.toThrow('us has no link to eu');
  });

  it.each([
    { us: { linkedTo: 'eu' }, eu: {}, message: /eu has no link to us.*unlink eu --gone in us/ },
    { us: {}, eu: { linkedTo: 'us' }, message: /us has no link to eu.*unlink us --gone in eu/ },
  ])('changes nothing if only one side has the link, because the last writes cannot cross', async ({ message, ...sides }) => {
    const [us, eu] = [region('us', sides.us), region('eu', sides.eu)];
    await expect(unlinkRegion(us, eu, output)).rejects.toThrow(message);
    expect([...us.changes, ...eu.changes]).toEqual([]);
  });

  it('removes half a link to a joining region, which has accepted no writes', async () => {
    const us = region('us', { linkedTo: 'eu' });
    await unlinkRegion(us, region('eu', { state: 'joining' }), output);
    expect(us.changes).toContain('regions/unlink at 0');
  });
});

describe('linkRegions', () => {
  it.each([
    { name: 'us', options: { clusterId: 'other' }, message: 'create the new region again, with another --region' },
    { name: 'eu', options: { managesCertificates: false }, message: 'eu has certificate files' },
  ])('changes nothing, and says: $message', async ({ name, options, message }) => {
    const regions = [region('us'), region(name, { state: 'joining', ...options })];
    await expect(linkRegions(regions, output)).rejects.toThrow(message);
    expect(regions.flatMap(({ changes }) => changes)).toEqual([]);
  });

  it('waits for store nodes that have just started, and have yet to find each other', async () => {
    const [us, eu] = [region('us'), region('eu')];
    const rejections = [new Error('a1 needs a majority', { cause: { status: 503, reasonCode: 'no-majority' } })];
    const call: RegionConnection['call'] = (request) => {
      if (request.path === 'regions/announce') return Promise.resolve({ unreached: [] } as never);
      return request.path === 'regions/trust' && rejections.length > 0 ? Promise.reject(rejections.pop()) : us.call(request);
    };
    await linkRegions(
      [
        { ...us, call },
        { ...eu, call },
      ],
      output,
    );
    expect([rejections, eu.changes]).toEqual([[], ['regions/link at 0']]);
  });
});

describe('serveRegion', () => {
  const decline = () => Promise.reject(new Error('declined'));

  it('forces a region without links to serve, but only after confirmation', async () => {
    const eu = region('eu', { state: 'joining' });
    await expect(serveRegion(eu, output, decline)).rejects.toThrow('declined');
    expect(eu.changes).toEqual([]);
    await serveRegion(eu, output, async () => {});
    expect(eu.changes).toEqual(['regions/serve at 0, forced']);
  });

  it('never forces a linked region', async () => {
    const eu = region('eu', { state: 'joining', linkedTo: 'us' });
    await serveRegion(eu, output, decline);
    expect(eu.changes).toEqual(['regions/serve at 0']);
  });
});
