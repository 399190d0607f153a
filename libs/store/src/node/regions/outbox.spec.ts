import { Subscription } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { nodeId } from '@app/contracts';
import { SimClock } from '@app/time';
import { favorites } from '../../testing/operations.js';
import { Outbox, OUTBOX_BYTES } from './outbox.js';

interface Message {
  readonly node: string;
  readonly writeCount: number;
  readonly timeoutMs: number;
  /** Null stands for a timeout. */
  readonly reply: (failed: readonly number[] | null) => void;
}

/** An outbox whose messages the test responds to. */
function scripted(writeBytes = 100) {
  const clock = new SimClock();
  const sent: Message[] = [];
  const region = { isDown: false, usesTable: true };
  const outbox = new Outbox(
    {
      get isDown() {
        return region.isDown;
      },
      isNodeDown: () => false,
      crosses: () => region.usesTable,
      replicasOf: () => ['c1', 'a1', 'b1'].map(nodeId),
      ask: (node, request, timeoutMs, settle) => {
        const writeCount = request.kind === 'ship' ? (request.shipment.length - 1) / writeBytes : 0;
        sent.push({ node, writeCount, timeoutMs, reply: (failed) => settle(failed && { kind: 'shipped', epoch: 1, failed }) });
        return new Subscription();
      },
    },
    clock,
  );
  const add = (count: number): void => {
    for (let index = 0; index < count; index++) outbox.add(favorites(`user-${index}`), new Uint8Array(writeBytes), 0);
  };
  return { clock, sent, region, outbox, add };
}

describe('an outbox', () => {
  it('lets writes share a message, and sends a full batch at once', () => {
    const { clock, sent, add } = scripted();
    add(130);
    expect(sent.map(({ writeCount }) => writeCount)).toEqual([128]);
    clock.advance(50);
    add(1);
    clock.advance(30);
    expect(sent.map(({ writeCount }) => writeCount)).toEqual([128, 3]);
  });

  it('sends only the failed writes to the next replica', () => {
    const { clock, sent, outbox, add } = scripted();
    add(3);
    clock.advance(80);
    sent[0]!.reply([1]);
    clock.advance(100);
    sent[1]!.reply([]);
    expect(sent.map(({ node, writeCount }) => `${node} ${writeCount}`)).toEqual(['a1 3', 'b1 1']);
    expect(outbox.stats()).toMatchObject({ outboxWrites: 0, outboxBytes: 0, shippedWrites: 3, shippedBytes: 300, delayMs: 180 });
  });

  it('stops reporting a delay 30 seconds after the last acknowledgement', () => {
    const { clock, sent, outbox, add } = scripted();
    add(1);
    clock.advance(500);
    sent[0]!.reply([]);
    clock.advance(29_999);
    expect(outbox.stats().delayMs).toBe(500);
    clock.advance(1);
    expect(outbox.stats().delayMs).toBeNull();
    add(1);
    clock.advance(10);
    expect(outbox.stats().delayMs).toBe(10);
  });

  it('waits longer for each attempt, and finally leaves the write to pull rounds', () => {
    const { clock, sent, outbox, add } = scripted();
    add(1);
    for (let count = 0; clock.runUntil(() => sent.length > count, 60_000); count++) sent[count]!.reply(null);
    expect(sent.map(({ timeoutMs }) => timeoutMs / 1_000)).toEqual([1, 2, 4, 8, 8, 8, 8, 8]);
    expect(outbox.stats()).toMatchObject({ outboxWrites: 0, outboxBytes: 0, droppedWrites: 1 });
  });

  it('holds a write until the region has activated its table', () => {
    const { clock, sent, region, add } = scripted();
    region.usesTable = false;
    add(1);
    clock.advance(2_000);
    expect(sent).toEqual([]);
    region.usesTable = true;
    clock.advance(2_000);
    expect(sent).toHaveLength(1);
  });

  it('keeps one batch while the region is down, and leaves the other writes to pull rounds', () => {
    const { clock, sent, region, outbox, add } = scripted();
    region.isDown = true;
    add(3_000);
    clock.advance(60_000);
    expect(outbox.stats()).toMatchObject({ outboxWrites: 128, droppedWrites: 2_872 });
    region.isDown = false;
    clock.advance(500);
    expect(sent.map(({ writeCount }) => writeCount)).toEqual([128]);
  });

  it('stays within its size while the region is slow, and sends a limited number of batches at a time', () => {
    const { clock, sent, outbox, add } = scripted(8_192);
    add(3_000);
    clock.advance(500);
    const { outboxBytes, outboxWrites, droppedWrites } = outbox.stats();
    expect(outboxBytes / OUTBOX_BYTES).toSatisfy((share: number) => share > 0.99 && share <= 1);
    expect(outboxWrites + droppedWrites).toBe(3_000);
    expect(sent.map(({ writeCount }) => writeCount)).toEqual(Array(8).fill(32));
    for (let count = 0; clock.runUntil(() => sent.length > count, 1_000); count++) sent[count]!.reply([]);
    expect(outbox.stats()).toMatchObject({ outboxWrites: 0, shippedWrites: outboxWrites });
  });
});
