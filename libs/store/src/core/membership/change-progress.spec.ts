import { describe, expect, it } from 'vitest';
import { nodeId } from '@app/contracts';
import { ChangeProgress, STUCK_AFTER_MS } from './change-progress.js';

const [B2, C1] = [nodeId('b2'), nodeId('c1')];

describe('the progress of a membership change', () => {
  it('estimates the remaining time from the slowest node', () => {
    const progress = new ChangeProgress('b2 joins', [B2, C1], 0);
    for (const node of [B2, C1]) progress.report(node, 1_000, 0, 1_000);
    expect(progress.status(1_000).estimatedLeftMs).toBeNull();
    progress.report(B2, 750, 10, 11_000);
    progress.report(C1, 0, 10, 11_000);
    expect(progress.status(11_000)).toMatchObject({ waitingFor: [B2], estimatedLeftMs: 30_000, runningForMs: 11_000 });
    expect(progress.slotsLeft).toEqual({ b2: 750, c1: 0 });
  });

  it('is not stuck while rows arrive, even if no slot is complete yet', () => {
    const progress = new ChangeProgress('b2 joins', [B2], 0);
    for (let minute = 0; minute < 10; minute++) progress.report(B2, 2_048, 1_000 * minute, minute * STUCK_AFTER_MS);
    expect(progress.status(10 * STUCK_AFTER_MS - 1).isStuck).toBe(false);
    progress.report(B2, 2_048, 9_000, 10 * STUCK_AFTER_MS);
    expect(progress.status(10 * STUCK_AFTER_MS).isStuck).toBe(true);
  });

  it('is stuck if one node makes no progress while another does', () => {
    const progress = new ChangeProgress('a1 leaves', [B2, C1], 0);
    progress.report(C1, 5, 5, STUCK_AFTER_MS);
    expect(progress.status(STUCK_AFTER_MS)).toMatchObject({ isStuck: true, waitingFor: [B2, C1] });
  });

  it('is stuck if every node has its rows, but the members do not agree on the end', () => {
    const progress = new ChangeProgress('b2 joins', [B2], 0);
    progress.report(B2, 0, 5, 1_000);
    progress.report(B2, 0, 5, STUCK_AFTER_MS);
    expect(progress.status(STUCK_AFTER_MS + 1_000)).toMatchObject({ isStuck: true, waitingFor: [] });
  });
});
