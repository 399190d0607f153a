import { expect, it } from 'vitest';
import { reportOf, SCENARIOS } from './scenarios.js';

const expected = Object.fromEntries(Object.entries(SCENARIOS).map(([name, [places]]) => [name, { places, faults: [] }]));

it.each(Object.keys(SCENARIOS))("code runs in its caller's async context: %s", async (scenario) => {
  expect(await reportOf(scenario)).toEqual(expected[scenario]);
});
