import { expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { defineList } from '@app/services';
import { testGateway } from '../../../../apps/gateway/src/testing/test-gateway.js';
import { ListsModule } from '../lists/lists.module.js';

it.each([2, 20])(
  'the description of %i lists is built once, a route per iteration of the event loop, and refers to shared parts',
  async (count) => {
    const lists = Array.from({ length: count }, (_, at) => defineList(`list-${at}`, { kind: 'map', value: z.string() }));
    const gateway = await testGateway({ imports: [ListsModule.forFeature(...lists)] });
    onTestFinished(() => gateway.close());
    // Every conversion of a schema ends in this call.
    const parse = vi.spyOn(JSON, 'parse');
    onTestFinished(() => parse.mockRestore());
    const { mock } = parse;
    let [counted, mostInAnIteration] = [0, 0];
    const look = (): void => {
      mostInAnIteration = Math.max(mostInAnIteration, mock.calls.length - counted);
      counted = mock.calls.length;
      turn = setImmediate(look);
    };
    let turn = setImmediate(look);
    const [{ body, text }] = await Promise.all([gateway.ask('GET', '/docs/json'), gateway.ask('GET', '/docs/json')]);
    look();
    clearImmediate(turn);
    expect(counted).toBeGreaterThan(20 * count);
    expect(mostInAnIteration).toBeLessThan(40);
    await gateway.ask('GET', '/docs/json');
    expect(mock.calls.length - counted).toBeLessThan(5);
    expect(text.length).toBeLessThan(130_000 + 30_000 * count);
    const { parameters, responses } = body.paths['/v1/users/{userId}/list-1/{itemId}'].put;
    expect(
      [...parameters, responses[503], responses[200].headers['Trace-Id']].filter((part) => !part.$ref && part.in !== 'query'),
    ).toEqual([]);
  },
);
