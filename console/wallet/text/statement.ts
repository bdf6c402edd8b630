import { t } from '../../src/state/preferences.svelte';
import { Mistake } from './problems';

/** A customer's reasons as the API takes them: on one line, and limited in bytes. */
export function statementOf(typed: string, bytesMax: number): string {
  const text = typed.replace(/[\s\p{Cc}]+/gu, ' ').trim();
  if (!text) throw new Mistake(t('Give a reason.', '请填写理由。'));
  if (new TextEncoder().encode(text).length <= bytesMax) return text;
  const chinese = Math.floor(bytesMax / 3);
  throw new Mistake(t(`That is too long. Use at most ${bytesMax} letters, or ${chinese} Chinese characters.`, `内容过长，最多 ${chinese} 个汉字或 ${bytesMax} 个字母。`));
}
