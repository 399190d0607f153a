/** The browser of end-to-end tests. */
import { existsSync } from 'node:fs';
import { type Browser, chromium } from 'playwright-core';

const EXECUTABLE = process.env['TRIPTYCH_CHROMIUM'] ?? '/usr/bin/chromium';
/** For `lacks('chromium', NO_BROWSER)`. */
export const NO_BROWSER = existsSync(EXECUTABLE)
  ? null
  : `there is no ${EXECUTABLE}: install chromium, or set TRIPTYCH_CHROMIUM to its path`;

export const launchBrowser = (): Promise<Browser> =>
  chromium.launch({ executablePath: EXECUTABLE, args: ['--no-sandbox', '--disable-dev-shm-usage'] });
