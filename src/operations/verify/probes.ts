/** Counts probes and collects the messages of those that failed. */
export class Probes {
  count = 0;
  readonly failed: string[] = [];

  check(passed: boolean, failureMessage: string): boolean {
    this.count += 1;
    if (!passed) this.failed.push(failureMessage);
    return passed;
  }
}
