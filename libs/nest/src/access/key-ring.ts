/**
 * Holds the public keys that verify tokens. The keys are reloaded periodically and whenever a token names an unknown key, so key
 * rotation needs no restart. If a reload fails, the previous keys remain in use, so that an outage of the identity provider does
 * not lock out users with valid tokens. For the same reason, a process starts with the keys of its previous run.
 */
import { createLocalJWKSet } from 'jose';
import { noKeysIn, publicKeysIn } from '@app/environment';
import type { Cancel, Clock } from '@app/time';
import type { Logger } from 'pino';

export interface KeySource {
  /** The name and value of the setting that configures this source, for use in messages. */
  readonly name: string;
  /** Reload interval. */
  readonly everyMs: number;
  /** Reads the JSON Web Key Set as text. Rejects with `KeysUnreachable` if a retry may succeed. */
  read(): Promise<string>;
  readonly copy?: KeyCopy;
}

/** The last keys of a source, which survive a restart. */
export interface KeyCopy {
  read(): { readonly text: string; readonly readAtMs: number } | null;
  /** May throw. */
  write(text: string, readAtMs: number): void;
}

/** A temporary failure to read the keys. Any other error means that the setting is wrong. */
export class KeysUnreachable extends Error {
  override readonly name = 'KeysUnreachable';
}

export type KeySet = ReturnType<typeof createLocalJWKSet>;

/** Minimum interval between reloads, so that tokens with forged key ids cannot each trigger one. */
const PAUSE_MS = 5_000;
/** An older copy is ignored, because a host that was down for long would otherwise trust keys that have been withdrawn. */
const COPY_AGE_MAX_MS = 7 * 24 * 3_600_000;
/** Failed reloads are a problem once the keys are this old. */
const PROBLEM_AGE_MS = 15 * 60_000;

export class KeyRing {
  /** Null until the first load. Replaced by a new object whenever the keys change. */
  current: KeySet | null = null;
  /** Wall-clock time of the last successful load. */
  readAtMs = -Infinity;
  #text = '';
  /** Why the last load failed, or null. */
  #failure: string | null = null;
  /** Whether this process has read keys from the source itself. */
  #hasRead = false;
  /** Monotonic time at which the last load began, whether or not it succeeded. */
  #triedAtMs = -Infinity;
  #refreshing: Promise<boolean> | null = null;
  #cancel: Cancel = () => {};
  #isStopped = false;

  constructor(
    private readonly source: KeySource,
    private readonly clock: Clock,
    private readonly log: Pick<Logger, 'info' | 'warn'>,
  ) {}

  /** Loads the keys and schedules reloads. Rejects if the setting is wrong, but retries an unreachable URL later. */
  async start(): Promise<void> {
    const hasWorked = this.#useCopy();
    try {
      await this.#read();
    } catch (error) {
      // A provider that is down may send anything, such as a maintenance page.
      if (!hasWorked && !(error instanceof KeysUnreachable)) throw error;
      this.#warn(error as Error);
    }
    this.#schedule();
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel();
  }

  /** Reloads the keys, unless the last attempt was too recent. Resolves with whether the keys were loaded, and never rejects. */
  async refresh(): Promise<boolean> {
    if (this.#refreshing === null && this.clock.monotonicMs() - this.#triedAtMs < PAUSE_MS) return false;
    this.#refreshing ??= this.#read()
      .then(() => true)
      .catch((error: unknown) => {
        this.#warn(error as Error);
        return false;
      })
      .finally(() => (this.#refreshing = null));
    return this.#refreshing;
  }

  /** Returns why the keys are out of date, or null. */
  problem(): string | null {
    const ageMs = this.clock.wallMs() - this.readAtMs;
    if (this.current === null || this.#failure === null || ageMs < PROBLEM_AGE_MS) return null;
    return `the keys that verify tokens were last loaded at ${new Date(this.readAtMs).toISOString()}: ${this.#failure}`;
  }

  /** Returns whether there is a copy. Even one that is too old shows that the setting is right. */
  #useCopy(): boolean {
    const saved = this.source.copy?.read();
    if (!saved) return false;
    try {
      if (Math.abs(this.clock.wallMs() - saved.readAtMs) > COPY_AGE_MAX_MS) return true;
      this.#use(saved.text);
      this.readAtMs = saved.readAtMs;
    } catch {
      // The copy has no usable key.
    }
    return true;
  }

  #schedule(): void {
    if (this.#isStopped) return;
    const delayMs = this.#hasRead ? this.source.everyMs : PAUSE_MS;
    this.#cancel = this.clock.after(delayMs, () => void this.refresh().finally(() => this.#schedule()));
  }

  async #read(): Promise<void> {
    const atMs = this.clock.wallMs();
    this.#triedAtMs = this.clock.monotonicMs();
    this.#use(await this.source.read());
    this.readAtMs = atMs;
    this.#hasRead = true;
    this.#failure = null;
    try {
      this.source.copy?.write(this.#text, atMs);
    } catch (error) {
      this.log.warn({ why: (error as Error).message }, 'could not save the token verification keys');
    }
  }

  #use(text: string): void {
    if (text === this.#text) return;
    const keys = publicKeysIn(text, this.source.name);
    // At startup, an empty key set is a configuration error. On a reload, it means that the last key was revoked.
    if (keys.length === 0 && this.current === null) throw noKeysIn(this.source.name);
    this.current = createLocalJWKSet({ keys });
    this.#text = text;
    this.log.info({ keys: keys.map(({ kid }) => kid ?? null) }, 'token verification keys loaded');
  }

  #warn({ message }: Error): void {
    this.#failure = message;
    this.log.warn(
      { why: message },
      this.current === null
        ? 'could not load the token verification keys; will retry'
        : 'could not reload the token verification keys; keeping the previous keys',
    );
  }
}
