/** Test certificates in a temporary directory that is removed after the spec. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { certificateDirectory, makeCertificates, type CertificatesWanted } from '@app/certificates';
import { afterAll, beforeAll } from 'vitest';

export const [A1, B1, GATEWAY] = [
  { role: 'store', name: 'a1' },
  { role: 'store', name: 'b1' },
  { role: 'gateway', name: 'gateway-a' },
] as const;
export type TestProcess = typeof A1 | typeof B1 | typeof GATEWAY;

export class TestCertificates {
  readonly directory: string = mkdtempSync(path.join(tmpdir(), 'triptych-tls-'));

  constructor() {
    beforeAll(() => this.make());
    afterAll(() => rmSync(this.directory, { recursive: true }));
  }

  make(more: Partial<CertificatesWanted> = {}): void {
    makeCertificates({
      directory: this.directory,
      clusterId: 'cluster-1',
      processes: [A1, B1, GATEWAY],
      nowMs: Date.now(),
      ...more,
    });
  }

  of(process: TestProcess): string {
    return certificateDirectory(this.directory, process);
  }
}
