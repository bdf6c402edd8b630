// The verification methods that a wallet can let its tenant attest.

import { t } from '../state/preferences.svelte';

const NAMES: Record<string, [string, string]> = {
  one_time_code: ['One-time code', '验证码'], face: ['Face', '人脸'], fingerprint: ['Fingerprint', '指纹'],
};

export const methodName = (method: string) => t(...(NAMES[method] ?? [method, method]));
