import { maxKernelWaitMs } from '../../domain/jupyter/kernels.ts';
import * as s from '../schema.ts';

export const kernelWaitMs = s.optional(
  s.raw<number>({
    type: 'integer',
    minimum: 0,
    maximum: maxKernelWaitMs,
    description: 'How long the removal of a container waits for its work before it ends it. By default there is no limit',
  }),
);
