/** What `deploy` and `doctor` report about a site's own share. */
import { MachineError } from '../../../domain/errors.ts';
import { error, ok, warning, type Finding } from '../../../host/checks/result.ts';
import { hasOwnStorage, siteShare } from '../parts/host-storage.ts';
import { testShare } from '../share-test/run.ts';
import type { Plan } from './plan.ts';
import { listProblems } from './problems.ts';

/** A failed test is only a warning for a cluster that has data, which must remain able to repair and upgrade itself. */
export async function examineShare({ fleet, target: { deployment } }: Plan, skipsTest = false): Promise<readonly Finding[]> {
  if (hasOwnStorage(deployment) || skipsTest) return [];
  const share = siteShare(deployment);
  const servers = fleet.listed.map(({ server }) => server);
  const problems = await testShare(servers, share);
  if (problems.length === 0) return [{ id: 'share', ...ok(`${share} passed the test from ${servers.length} hosts`) }];
  const level = fleet.record?.settled == null ? error : warning;
  return problems.map(({ property, message, fix }) => ({ id: `share-${property}`, ...level(`${share}: ${message}`, fix) }));
}

/** Reports the warnings. @throws {MachineError} that lists the errors */
export function requireSuitableShare(findings: readonly Finding[], warn: (message: string) => void): void {
  for (const finding of findings) if (finding.status === 'warning') warn(`${finding.message}. ${finding.fix}`);
  const errors = findings.flatMap((finding) => (finding.status === 'error' ? finding : []));
  const verdict = errors[0]?.id === 'share-unfinished' ? 'could not be tested' : 'failed its test';
  if (errors.length > 0)
    throw new MachineError(`the share ${verdict}:${listProblems(errors)}`, {
      next: 'No host was changed. To use this share anyway, at the risk of losing data, add --skip-share-test.',
    });
}
