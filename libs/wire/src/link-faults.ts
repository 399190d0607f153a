/**
 * Injected network faults, made in the wire itself: a drill needs neither root nor netem, and can hold back a single kind of message. Rules
 * apply to what this process sends, so a cut in both directions is a rule at each end.
 *
 * Packet loss is simulated as delay, as TCP would show it: a "lost" frame goes out one retransmission timeout later, doubled each time it
 * is lost again, and the frames behind it wait.
 */
import { SeededRandom, type Cancel, type Clock } from '@app/time';

export type LinkFault =
  /** Frames wait until the rule is removed, then go out in order. */
  | 'hold'
  | 'drop'
  /** Connections to and from the peer are closed, new ones refused. */
  | 'refuse'
  | SlowLink;

/** Frames arrive late, in order. */
export interface SlowLink {
  readonly delayMs: number;
  /** Random extra delay of each frame, at most this, ms; default 0. */
  readonly jitterMs?: number;
  /** Share of frames that are lost and retransmitted, 0 <= loss < 1; default 0. */
  readonly loss?: number;
}

/** TCP's retransmission timeout: Linux's minimum, doubled each time, ms. */
export const RETRANSMIT_MS = 200;
const RETRANSMISSIONS_MAX = 6;

export interface LinkRule {
  /** Name of the peer, or '*' for all. */
  readonly peer: string;
  /** Only frames of calls whose pattern starts with this: requests, answers, CANCEL and CREDIT. */
  readonly patternPrefix?: string;
  readonly fault: LinkFault;
}

export class LinkFaults {
  #rules: readonly LinkRule[] = [];
  readonly #listeners = new Set<() => void>();

  /** The first rule that matches a frame applies. @returns removes the rule */
  add(rule: LinkRule): Cancel {
    const own = { ...rule };
    this.#change([...this.#rules, own]);
    return () => this.#change(this.#rules.filter((other) => other !== own));
  }

  get active(): boolean {
    return this.#rules.length > 0;
  }

  has(rule: LinkRule): boolean {
    return this.#rules.includes(rule);
  }

  /** @param pattern of the frame's call; undefined for frames outside a call */
  ruleFor(peer: string, pattern: string | undefined): LinkRule | undefined {
    return this.#rules.find(
      (rule) =>
        rule.fault !== 'refuse' &&
        (rule.peer === peer || rule.peer === '*') &&
        (rule.patternPrefix === undefined || pattern?.startsWith(rule.patternPrefix) === true),
    );
  }

  refuses(peer: string): boolean {
    return this.#rules.some((rule) => rule.fault === 'refuse' && (rule.peer === peer || rule.peer === '*'));
  }

  onChange(listener: () => void): Cancel {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  #change(rules: readonly LinkRule[]): void {
    this.#rules = rules;
    for (const listener of this.#listeners) listener();
  }
}

interface WaitingFrame {
  readonly rule: LinkRule;
  readonly pattern: string | undefined;
  readonly frame: Uint8Array;
  cancelDelay?: Cancel;
  isDue?: boolean;
}

/** The delay that one rule has added to one connection so far. */
interface Lateness {
  readonly random: SeededRandom;
  /** When the last frame goes out; later frames do not overtake it. */
  dueMs: number;
}

/** Outgoing frames of one connection while faults may apply: passed on, dropped, or delayed here. */
export class FaultyLine {
  #waiting: WaitingFrame[] = [];
  readonly #lateness = new Map<LinkRule, Lateness>();
  readonly #stopListening: Cancel;

  constructor(
    private readonly faults: LinkFaults,
    private readonly clock: Clock,
    private readonly peer: () => string,
    private readonly passOn: (frame: Uint8Array) => void,
    private readonly refused: () => void,
  ) {
    this.#stopListening = faults.onChange(() => this.#rulesChanged());
  }

  pass(pattern: string | undefined, frame: Uint8Array): void {
    const rule = this.faults.ruleFor(this.peer(), pattern);
    if (rule === undefined) return this.passOn(frame);
    if (rule.fault === 'drop') return;
    const waiting: WaitingFrame = { rule, pattern, frame };
    this.#waiting.push(waiting);
    if (typeof rule.fault === 'object') {
      waiting.cancelDelay = this.clock.after(this.#delayOf(rule, rule.fault), () => {
        waiting.isDue = true;
        this.#passDue(rule);
      });
    }
  }

  /** Real timers may fire out of order by a millisecond; frames keep their order. */
  #passDue(rule: LinkRule): void {
    for (;;) {
      const at = this.#waiting.findIndex((waiting) => waiting.rule === rule);
      if (at < 0 || this.#waiting[at]!.isDue !== true) return;
      const [first] = this.#waiting.splice(at, 1);
      this.passOn(first!.frame);
    }
  }

  #delayOf(rule: LinkRule, { delayMs, jitterMs = 0, loss = 0 }: SlowLink): number {
    let lateness = this.#lateness.get(rule);
    if (lateness === undefined)
      this.#lateness.set(rule, (lateness = { random: new SeededRandom(seedOf(this.peer())), dueMs: -Infinity }));
    const { random } = lateness;
    const nowMs = this.clock.monotonicMs();
    let dueMs = nowMs + delayMs + random.fraction() * jitterMs;
    for (let lost = 0; lost < RETRANSMISSIONS_MAX && random.fraction() < loss; lost++) dueMs += RETRANSMIT_MS * 2 ** lost;
    lateness.dueMs = Math.max(lateness.dueMs, dueMs);
    return lateness.dueMs - nowMs;
  }

  close(): void {
    this.#stopListening();
    for (const waiting of this.#waiting) waiting.cancelDelay?.();
    this.#waiting = [];
  }

  #rulesChanged(): void {
    for (const rule of [...this.#lateness.keys()]) if (!this.faults.has(rule)) this.#lateness.delete(rule);
    const freed = this.#waiting.filter(({ rule }) => !this.faults.has(rule));
    this.#waiting = this.#waiting.filter(({ rule }) => this.faults.has(rule));
    for (const { pattern, frame, cancelDelay } of freed) {
      cancelDelay?.();
      this.pass(pattern, frame);
    }
    if (this.faults.refuses(this.peer())) this.refused();
  }
}

/** Each connection has its own random sequence, the same in every run. */
const seedOf = (peer: string): number => Array.from(peer).reduce((sum, letter) => Math.imul(sum, 31) + letter.charCodeAt(0), 7);
