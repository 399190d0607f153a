import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { eventParser } from './event-parser.js';

it('parses the same events however the text is split', async () => {
  const text =
    'retry: 1000\n\nevent: state\ndata: {"a":1}\n\n: a comment\n\nevent: changed\ndata: {"b":"x: y"}\n\ndata: bare\n\n';
  const expected = [
    { event: 'state', data: '{"a":1}' },
    { event: 'changed', data: '{"b":"x: y"}' },
    { event: 'message', data: 'bare' },
  ];
  await fc.assert(
    fc.property(fc.array(fc.nat(text.length), { maxLength: 8 }), (cuts) => {
      const places = [0, ...cuts.sort((a, b) => a - b), text.length];
      const parse = eventParser();
      const events = places.slice(1).flatMap((to, i) => parse(text.slice(places[i], to)).events);
      expect(events).toEqual(expected);
    }),
  );
});

it('holds back an incomplete event', () => {
  const parse = eventParser();
  expect(parse('event: state\ndata: {}\n').events).toEqual([]);
  expect(parse('\n').events).toEqual([{ event: 'state', data: '{}' }]);
});
