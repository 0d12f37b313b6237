/** Checks that this machine can run NumPy's wheels, which the image build imports. Some hypervisors hide CPU features by default. */
import { MachineError } from '../../domain/errors.ts';
import { tryRead } from '../../util/files.ts';

/** The features of x86-64-v2, under their names in /proc/cpuinfo. */
const requiredFlags = ['cx16', 'lahf_lm', 'popcnt', 'pni', 'ssse3', 'sse4_1', 'sse4_2'];

/**
 * Checks that the CPU supports x86-64-v2, which NumPy needs.
 * @throws {MachineError} if the CPU is known to lack a feature
 */
export function requireCpuForNumpy(cpuinfo: string = tryRead('/proc/cpuinfo') ?? ''): void {
  const flags = /^flags\s*:(.*)/m.exec(cpuinfo)?.[1]?.split(' ') ?? requiredFlags;
  const missing = requiredFlags.filter((flag) => !flags.includes(flag));
  if (missing.length > 0)
    throw new MachineError(`cannot build the node image: NumPy needs an x86-64-v2 CPU, but this one lacks ${missing.join(', ')}`, {
      next: 'In a virtual machine, set the CPU type to "host". To do without NumPy, pass `--notebook minimal` to every `up`.',
    });
}
