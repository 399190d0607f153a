/**
 * Sends requests to one bucket. Retries temporary failures, and switches to the region and addressing style that the server asks
 * for. The SDK's own retries are disabled, because they are silent and are limited by attempt count instead of time.
 */
import { isIP } from 'node:net';
import { S3Client, type S3ClientConfig } from '@aws-sdk/client-s3';
import { sleep } from '@app/runtime';
import { backoffMs, systemRandom } from '@app/time';
import { BucketFailure, failureOf } from './bucket-failure.js';
import type { BucketSettings } from './bucket-settings.js';
import { rejectWebPages } from './reject-web-pages.js';

export interface RetryPolicy {
  /** Doubled after each attempt, with jitter. */
  readonly firstDelayMs: number;
  readonly maxDelayMs: number;
  /** The total timeout for all attempts of a request. */
  readonly giveUpAfterMs: number;
  /**
   * A shorter total timeout. It applies after a conflict, and also if the server has never responded, because the address may
   * then be wrong.
   */
  readonly giveUpEarlyMs: number;
  /**
   * An attempt counts as stalled when no data has been transferred for this long. The timeout is tripled after each stall, in
   * case the server is only slow.
   */
  readonly silenceMs: number;
}

export const RETRY_POLICY: RetryPolicy = {
  firstDelayMs: 200,
  maxDelayMs: 20_000,
  giveUpAfterMs: 300_000,
  giveUpEarlyMs: 15_000,
  silenceMs: 5_000,
};
const STALLS_MAX = 3;
const CONNECT_TIMEOUT_MS = 5_000;
const RETRY_WARNING_INTERVAL_MS = 10_000;

/**
 * Returns the stall timeout multiplier for an upload. On a slow link, a large upload appears idle while the send buffers drain.
 */
export const patienceFor = (bytes: Uint8Array): number => Math.min(3, 1 + Math.floor(bytes.length / (4 * 1024 * 1024)));

export class BucketConnection {
  /**
   * One client for each combination of region, addressing style and socket timeout, because these cannot be changed on an
   * existing client.
   */
  readonly #clients = new Map<string, S3Client>();
  #settings: BucketSettings;
  /** Shared by the clients. The SDK renews temporary credentials before they expire. */
  #credentials: S3ClientConfig['credentials'];
  #hasResponded = false;
  #hasSucceeded = false;
  #warnedAtMs = -Infinity;

  /** @param warn receives warnings about problems that do not fail the request */
  constructor(
    readonly bucket: string,
    settings: BucketSettings,
    readonly warn: (line: string) => void,
    private readonly policy: RetryPolicy,
  ) {
    this.#settings = settings;
    this.#credentials = settings.credentials === null ? undefined : { ...settings.credentials };
  }

  /** @throws BucketFailure if no source has credentials */
  async requireCredentials(): Promise<void> {
    try {
      await this.#clientFor(this.#settings, this.policy.silenceMs).config.credentials();
    } catch (error) {
      const { message, code } = error as NodeJS.ErrnoException;
      const profile = process.env['AWS_PROFILE'];
      const missing = profile ? `no credentials for the profile ${JSON.stringify(profile)}` : 'no credentials';
      const advice = 'set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE, or give this process an IAM role';
      throw new BucketFailure(`${missing}: ${message || code} (${advice})`);
    }
  }

  /**
   * @param what names the request in warnings
   * @param attempt sends the request once; must be safe to retry
   * @param patience multiplies the stall timeout
   * @throws BucketFailure of the last attempt
   */
  async send<T>(what: string, attempt: (client: S3Client) => Promise<T>, patience: number = 1): Promise<T> {
    const { firstDelayMs, maxDelayMs, giveUpAfterMs, giveUpEarlyMs } = this.policy;
    const beganMs = performance.now();
    const tried = new Set<string>();
    for (let failures = 0, stalls = 0; ;) {
      const settings = this.#settings;
      const silenceMs = this.policy.silenceMs * patience * (this.#hasResponded ? 3 ** stalls : 1);
      tried.add(routeOf(settings));
      try {
        const result = await attempt(this.#clientFor(settings, silenceMs));
        this.#hasResponded = this.#hasSucceeded = true;
        return result;
      } catch (error) {
        const failure = failureOf(error, silenceMs);
        this.#hasResponded ||= failure.details.status !== undefined;
        // The number of switches is limited, in case a server names a different region every time.
        if (tried.size <= 2 && this.#adapt(failure, tried)) continue;
        const waitMs = backoffMs(++failures, firstDelayMs, maxDelayMs, systemRandom.fraction());
        const limitMs = this.#hasResponded && !failure.isConflict ? giveUpAfterMs : giveUpEarlyMs;
        const isExhausted = (failure.isStall && ++stalls === STALLS_MAX) || performance.now() + waitMs - beganMs > limitMs;
        if (!failure.isTemporary || isExhausted) throw this.#explained(failure, what);
        // Do not warn about a single lost connection or throttled request, which is routine.
        if (failures > 1 || failure.isStall) this.#warnOfRetry(`${what}: ${failure.message}; retrying`);
        await sleep(waitMs);
      }
    }
  }

  /** Closes the idle connections. */
  close(): void {
    for (const client of this.#clients.values()) client.destroy();
  }

  /**
   * Changes the settings as the server asks.
   * @returns whether the request has yet to be tried with the new settings
   */
  #adapt(failure: BucketFailure, tried: ReadonlySet<string>): boolean {
    const current = this.#settings;
    const region = failure.details.region ?? current.region;
    const addressing = failure.needsVirtualHost && !this.#hasIpEndpoint ? 'virtual' : current.addressing;
    const wanted: BucketSettings = { ...current, region, addressing };
    if (tried.has(routeOf(wanted))) return false;
    if (region !== current.region)
      this.warn(`the bucket is in region ${region}, not ${current.region}: set AWS_REGION=${region}`);
    this.#settings = wanted;
    return true;
  }

  #explained(failure: BucketFailure, what: string): BucketFailure {
    const { status, code = 'AccessDenied', region } = failure.details;
    const { endpoint, addressing } = this.#settings;
    if (failure.isStall) return failure.withAdvice(`${what}, at ${endpoint === null ? 'AWS' : new URL(endpoint).host}`);
    if (region !== undefined && status !== undefined && (status < 400 || /region|location/i.test(failure.message))) {
      return failure.withAdvice(`the bucket is in region ${region}: check AWS_REGION and AWS_ENDPOINT_URL`);
    }
    if (failure.needsVirtualHost && this.#hasIpEndpoint) {
      return failure.withAdvice('virtual-host addresses need a host name in AWS_ENDPOINT_URL, not an IP address');
    }
    const mayNeedVirtualHost = status === 403 && code === 'AccessDenied' && addressing === 'path' && !this.#hasSucceeded;
    if (!mayNeedVirtualHost) return failure;
    return failure.withAdvice(
      'check the permissions; if the server needs virtual-host addresses, set TRIPTYCH_S3_ADDRESSING=virtual',
    );
  }

  get #hasIpEndpoint(): boolean {
    const { endpoint } = this.#settings;
    return endpoint !== null && isIP(new URL(endpoint).hostname.replace(/^\[|\]$/g, '')) !== 0;
  }

  #warnOfRetry(line: string): void {
    if (performance.now() - this.#warnedAtMs < RETRY_WARNING_INTERVAL_MS) return;
    this.#warnedAtMs = performance.now();
    this.warn(line);
  }

  #clientFor(settings: BucketSettings, silenceMs: number): S3Client {
    const key = `${routeOf(settings)} ${silenceMs}`;
    const known = this.#clients.get(key);
    if (known !== undefined) return known;
    const client = new S3Client({
      ...(settings.endpoint !== null && { endpoint: settings.endpoint }),
      ...(this.#credentials !== undefined && { credentials: this.#credentials }),
      region: settings.region,
      forcePathStyle: settings.addressing === 'path',
      defaultsMode: 'standard',
      maxAttempts: 1,
      requestHandler: { connectionTimeout: CONNECT_TIMEOUT_MS, socketTimeout: silenceMs },
      // Many servers reject the SDK's newer checksums. Uploads send Content-MD5 instead, which all servers support.
      requestChecksumCalculation: 'WHEN_REQUIRED',
      responseChecksumValidation: 'WHEN_REQUIRED',
      expectContinueHeader: false,
    });
    rejectWebPages(client);
    this.#credentials ??= client.config.credentials;
    this.#clients.set(key, client);
    return client;
  }
}

const routeOf = ({ region, addressing }: BucketSettings): string => `${region} ${addressing}`;
