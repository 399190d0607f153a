import { describe, expect, it } from 'vitest';
import { SILENCE_CHECK_EVERY_MS, SILENCE_FIRST_CHECK_MS } from '@app/contracts';
import { Silence } from './silence.js';

/** Records an outstanding request at `atMs`, and a probe 40 ms later. */
function waiting(silence = new Silence(), atMs = 0): Silence {
  silence.asked(atMs);
  silence.probed(atMs + 40);
  return silence;
}
/** Returns a detector that has seen one request per second, starting at `fromMs`. `to` lists how long each response took. */
function used(to: readonly number[], fromMs = 0): Silence {
  const silence = new Silence();
  to.forEach((waitMs, index) => {
    silence.asked(fromMs + 1_000 * index);
    silence.heard(fromMs + 1_000 * index + waitMs);
  });
  return silence;
}

describe('a peer counts as silent', () => {
  it('120 ms after the first request since its last message', () => {
    const silence = waiting();
    silence.asked(80);
    expect(silence.fromMs(100)).toBe(120);
  });

  it('only if a probe has been open for 50 ms: a request alone may have been cancelled', () => {
    const silence = new Silence();
    silence.asked(0);
    expect(silence.fromMs(10_000)).toBe(Infinity);
    silence.probed(10_000);
    silence.probed(10_100);
    expect(silence.fromMs(10_000)).toBe(10_050);
  });

  it('no longer once a message arrives, until it is asked and probed again', () => {
    const silence = waiting();
    silence.heard(119);
    expect([silence.fromMs(500), silence.openSinceMs]).toEqual([Infinity, null]);
    waiting(silence, 600);
    expect(silence.fromMs(700)).toBeGreaterThanOrEqual(720);
  });

  it('after one and a half times the usual wait of the last seconds, at most 750 ms', () => {
    expect(waiting(used([3, 90, 5]), 3_000).fromMs(3_000)).toBe(3_135);
    expect(waiting(used([200]), 1_000).fromMs(1_000)).toBe(1_300);
    expect(waiting(used([700]), 1_000).fromMs(1_000)).toBe(1_750);
    // A long wait is forgotten after 5 to 10 s.
    expect(waiting(used([200]), 4_900).fromMs(4_900)).toBe(5_200);
    expect(waiting(used([200]), 10_300).fromMs(10_300)).toBe(10_420);
  });

  it('later if little is known: the presumed wait applies for the first 5 s', () => {
    const known = (untilMs: number): Silence => {
      const silence = new Silence(300);
      for (let atMs = 0; atMs < untilMs; atMs += 1_000) {
        silence.asked(atMs);
        silence.heard(atMs + 2);
      }
      return waiting(silence, untilMs);
    };
    expect(waiting(new Silence(300)).fromMs(40)).toBe(450);
    expect(known(4_000).fromMs(4_000)).toBe(4_450);
    expect(known(6_000).fromMs(6_000)).toBe(6_120);
  });

  it('no later after an outage, which does not count as usual', () => {
    expect(waiting(used([4, 12_000]), 13_500).fromMs(13_500)).toBe(13_620);
  });

  it('not for time during which this process was stalled', () => {
    const silence = waiting();
    silence.stoodStill(30, 100);
    expect(silence.fromMs(100)).toBe(150);
    silence.restart(400);
    expect(silence.fromMs(400)).toBe(520);
  });

  it('equally soon whether one late timer reports a stall or many do', () => {
    const silence = new Silence();
    silence.probed(0);
    for (const lateMs of [60, 59, 40]) silence.stoodStill(lateMs, 100);
    expect(silence.openSinceMs).toBe(60);
  });

  it('later if this process was stalled recently, since its peers may have been too', () => {
    const silence = new Silence();
    silence.stoodStill(100, 0);
    expect(waiting(silence, 50).fromMs(100)).toBe(350);
    expect(waiting(silence, 50).fromMs(10_100)).toBe(170);
  });

  it('only after a probe, which is due if nothing arrived lately and none was just sent', () => {
    const silence = used([0]);
    expect([silence.isProbeDue(29), silence.isProbeDue(30)]).toEqual([false, true]);
    silence.probed(30);
    expect([silence.isProbeDue(129), silence.isProbeDue(130)]).toEqual([false, true]);
  });
});

describe('the gap between probes', () => {
  /** Returns a detector whose probes took these times. The last one was sent at 1,000 ms. */
  function probedFor(...durationsMs: number[]): Silence {
    const silence = new Silence();
    durationsMs.forEach((tookMs, index) => {
      const sentMs = 1_000 * (2 + index - durationsMs.length);
      silence.probed(sentMs);
      silence.heard(sentMs + tookMs);
    });
    return silence;
  }
  const dueAtMs = (silence: Silence, fromMs: number, stepMs = 1): number =>
    silence.isProbeDue(fromMs) ? fromMs : dueAtMs(silence, fromMs + stepMs, stepMs);

  it.each([
    ['stays if probes are prompt', [10, 10], 100],
    ['stays after one slow probe', [2, 60], 100],
    ['grows after two slow probes', [60, 40], 700],
    ['grows to a second at most', [500, 500], 1_000],
    ['shrinks with the first prompt probe', [60, 60, 2], 100],
  ])('%s', (_, durationsMs, gapMs) => {
    expect(dueAtMs(probedFor(...durationsMs), 1_000)).toBe(1_000 + gapMs);
  });

  it('stays if only requests are slow, as with a slow disk', () => {
    const silence = used([300, 300]);
    silence.probed(2_000);
    silence.heard(2_002);
    expect(dueAtMs(silence, 2_002)).toBe(2_100);
  });

  it.each([60, 100, 300, 500])('does not delay the verdict on a request, after probes of %i ms', (tookMs) => {
    const [eager, patient] = [probedFor(tookMs, tookMs), probedFor(tookMs, tookMs)];
    const askedMs = 1_050 + tookMs;
    waiting(eager, askedMs);
    patient.asked(askedMs);
    const nowMs = dueAtMs(patient, askedMs + SILENCE_FIRST_CHECK_MS, SILENCE_CHECK_EVERY_MS);
    patient.probed(nowMs);
    expect(patient.fromMs(nowMs)).toBe(eager.fromMs(nowMs));
  });
});
