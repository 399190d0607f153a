export function ageText(ms: number): string {
  const seconds = Math.max(0, Math.floor(ms / 1_000));
  const [unit, length] = AGE_UNITS.find(([, each]) => seconds >= 2 * each) ?? ['s', 1];
  return `${Math.floor(seconds / length)} ${unit}`;
}

/** The units of an age, with their lengths in seconds. */
const AGE_UNITS = [
  ['days', 86_400],
  ['h', 3_600],
  ['min', 60],
] as const;
