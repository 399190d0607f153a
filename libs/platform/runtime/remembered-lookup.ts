/**
 * Resolves host names for sockets, and uses the last result if DNS fails or is slow. All zones share their DNS, so every connection
 * that broke during its outage would otherwise stay broken. A name that no longer exists is forgotten.
 *
 * Source: RFC 8767, Serving Stale Data to Improve DNS Resiliency.
 */
import dns, { type LookupAddress } from 'node:dns';
import type { LookupFunction } from 'node:net';

/** Leaves most of a connect timeout for the connection. */
const PATIENCE_MS = 250;
const NAMES_MAX = 4_096;

type Result = [error: NodeJS.ErrnoException | null, address: string | LookupAddress[], family?: number];

const remembered = new Map<string, Result>();
/** A lookup cannot be cancelled, so those that hang would pile up in the thread pool unless they were shared. */
const running = new Map<string, Promise<Result>>();

/** For the `lookup` option of `net.connect`. */
export const rememberedLookup: LookupFunction = (host, options, settle) => {
  const key = JSON.stringify([host, options]);
  const remember = (result: Result): Result => {
    const [error] = result;
    running.delete(key);
    if (error && error.code !== 'ENOTFOUND') return remembered.get(key) ?? result;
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
