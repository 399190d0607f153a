import { UsageError } from '@app/terminal';

const NAME = /^[a-z][a-z0-9]*(?:-[a-z0-9]+)*$/;

/** @throws UsageError unless the name is valid for a file, a route and an npm package */
export function requireValidName(name: string, example: string): void {
  if (NAME.test(name)) return;
  throw new UsageError(
    `${JSON.stringify(name)} is not a valid name: use lowercase letters, digits and hyphens, as in ${example}`,
  );
}
