/**
 * Resolves host names for sockets, and uses the last result if DNS fails or is slow. All zones share their DNS, so every connection
 * that broke during its outage would otherwise stay broken. A name is forgotten once DNS says that it no longer exists.
 *
 * Source: RFC 8767, Serving Stale Data to Improve DNS Resiliency.
 */
import dns, { type LookupAddress } from 'node:dns';
import { readFile } from 'node:fs/promises';
import type { LookupFunction } from 'node:net';

/** Leaves most of a connect timeout for the connection. */
const PATIENCE_MS = 250;
const QUERY = { timeout: 1_000, tries: 1 };
const NAMES_MAX = 4_096;

type Result = [error: NodeJS.ErrnoException | null, address: string | LookupAddress[], family?: number];

const remembered = new Map<string, Result>();
/** A lookup cannot be cancelled, so those that hang would pile up in the thread pool unless they were shared. */
const running = new Map<string, Promise<Result>>();

/** For the `lookup` option of `net.connect`. */
export const rememberedLookup: LookupFunction = (host, options, settle) => {
  const key = JSON.stringify([host, options]);
  const remember = async (result: Result): Promise<Result> => {
    const [error] = result;
    const isGone = error?.code === 'ENOTFOUND' && remembered.has(key) && (await isDeleted(host));
    running.delete(key);
    if (error && !isGone) return remembered.get(key) ?? result;
    remembered.delete(key);
    if (!error) remembered.set(key, result);
    if (remembered.size > NAMES_MAX) remembered.delete(remembered.keys().next().value!);
    return result;
  };
  const fresh =
    running.get(key) ??
    new Promise<Result>((resolve) => dns.lookup(host, options, (...result) => resolve(result)))
      .catch((error: Error): Result => [error, []])
      .then(remember);
  running.set(key, fresh);
  const last = remembered.get(key);
  const stale = new Promise<Result>((resolve) => last && setTimeout(resolve, PATIENCE_MS, last).unref());
  void Promise.race([fresh, stale]).then((result) => settle(...result));
};

/**
 * Asks the DNS servers directly. The system's lookup reports only the result of its last source, so with a line such as
 * `hosts: files dns myhostname` in nsswitch.conf, an outage of DNS also gives ENOTFOUND.
 */
async function isDeleted(host: string): Promise<boolean> {
  const configuration = await readFile('/etc/resolv.conf', 'utf8').catch(() => '');
  const domains = /^(?:search|domain)[ \t](.*)/m.exec(configuration)?.[1]!.match(/\w[\w.-]*/g) ?? [];
  const names = host.endsWith('.') ? [host] : [host, ...domains.map((domain) => `${host}.${domain}`)];
  const resolver = new dns.promises.Resolver(QUERY);
  const results = await Promise.allSettled(names.flatMap((name) => [resolver.resolve4(name), resolver.resolve6(name)]));
  return results.every((result) => result.status === 'rejected' && [dns.NOTFOUND, dns.NODATA].includes(result.reason.code));
}
