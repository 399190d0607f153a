import { describe, expect, it } from 'vitest';
import { readDate } from './date-order.js';
import { dateOf, type DayOrder } from './date-text.js';
import { timeZoneOf } from './time-zone.js';

const at = (text: string, order: DayOrder = 'day-first'): string | null => {
  const date = dateOf(text, order);
  return date && new Date(date.ms).toISOString().replace('.000Z', '') + (date.hasZone ? ' Z' : '');
};

describe('a date', () => {
  it.each([
    ['2024-01-05T13:04:09Z', '2024-01-05T13:04:09 Z'],
    ['2024-01-05T13:04:09.123456+05:30', '2024-01-05T07:34:09.123Z Z'],
    ['2024-01-05 13:04:09,5 -0500', '2024-01-05T18:04:09.500Z Z'],
    ['2024-01-05 13:04:09 UTC', '2024-01-05T13:04:09 Z'],
    ['2024-01-05 13:04', '2024-01-05T13:04:00'],
    ['2024-01-05', '2024-01-05T00:00:00'],
    ['20240105', '2024-01-05T00:00:00'],
    ['20240105T130409Z', '2024-01-05T13:04:09 Z'],
    ['20240105130409', '2024-01-05T13:04:09'],
    ['2024/1/5 1:04:09 pm', '2024-01-05T13:04:09'],
    ['05.01.2024 13:04', '2024-01-05T13:04:00'],
    ['5.1.24', '2024-01-05T00:00:00'],
    ['5/1/2024', '2024-01-05T00:00:00'],
    ['5 Jan 2024', '2024-01-05T00:00:00'],
    ['January 5th, 2024 at 12:30 AM', '2024-01-05T00:30:00'],
    ['05-JAN-24 12.30', null],
    ['05-Jan-24', '2024-01-05T00:00:00'],
    ['Fri, 05 Jan 2024 13:04:09 GMT', '2024-01-05T13:04:09 Z'],
    ['Fri Jan 05 2024 14:04:09 GMT+0100 (Central European Standard Time)', '2024-01-05T13:04:09 Z'],
    ['Fri Jan  5 13:04:09 UTC 2024', '2024-01-05T13:04:09 Z'],
    ['5. März 2024, 13:04 Uhr', '2024-03-05T13:04:00'],
    ['5 août 2024', '2024-08-05T00:00:00'],
    ['5 de enero de 2024', '2024-01-05T00:00:00'],
    ['1704459849', '2024-01-05T13:04:09 Z'],
    ['1704459849.5', '2024-01-05T13:04:09.500Z Z'],
    ['1704459849123', '2024-01-05T13:04:09.123Z Z'],
    ['1704459849123456', '2024-01-05T13:04:09.123Z Z'],
    ['1.704459849E9', '2024-01-05T13:04:09 Z'],
    ['1,70446E+12', null],
    ['45296.5445486111', '2024-01-05T13:04:09'],
    ['45296', '2024-01-05T00:00:00'],
    ['2024-02-30', null],
    ['31/4/2024', null],
    ['2024-01-05 25:00', null],
    ['13:04', null],
    ['24-01-05', '2005-01-24T00:00:00'],
    ['12', null],
    ['soon', null],
    ['Jan 2024', null],
  ])('%s is %s', (text, expected) => expect(at(text)).toBe(expected));

  it('has the day or the month first', () => {
    expect([at('1/2/2024'), at('1/2/2024', 'month-first')]).toEqual(['2024-02-01T00:00:00', '2024-01-02T00:00:00']);
    expect([at('13/2/2024', 'month-first'), at('1-13-2024')]).toEqual([null, null]);
    expect(at('1.2.2024', 'month-first')).toBe('2024-01-02T00:00:00');
  });
});

it('a time zone has its summer and winter time', () => {
  const berlin = timeZoneOf('Europe/Berlin')!;
  const moment = (local: string): string => new Date(berlin.toUtc(Date.parse(`${local}Z`))).toISOString().slice(0, 16);
  expect(
    ['2024-01-05T12:00', '2024-07-05T12:00', '2024-03-31T01:59', '2024-03-31T03:00', '2024-10-27T02:30', '2024-10-27T03:00'].map(
      moment,
    ),
  ).toEqual([
    '2024-01-05T11:00',
    '2024-07-05T10:00',
    '2024-03-31T00:59',
    '2024-03-31T01:00',
    '2024-10-27T00:30',
    '2024-10-27T02:00',
  ]);
});

it('the shortcut for UTC times accepts the same dates as the parser, with the same results', () => {
  const read = (text: string): unknown => {
    try {
      return readDate(text, {}, 0);
    } catch {
      return null;
    }
  };
  for (const year of ['0999', '1970', '2023', '2024'])
    for (const month of ['00', '02', '04', '12', '13'])
      for (const day of ['00', '01', '28', '29', '30', '31', '32'])
        for (const time of ['00:00:00', '23:59:59.999', '24:00:00', '12:60:00', '12:00:60']) {
          const text = `${year}-${month}-${day}T${time}Z`;
          expect(read(text), text).toEqual(dateOf(text, 'day-first'));
        }
});
