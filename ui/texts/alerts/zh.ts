import type { Translation } from '../types.ts'
import type { texts as english } from './en.ts'

export const texts: Translation<typeof english> = {
  alerts: '告警',
  openAlerts: '未恢复的告警',
  searchAlerts: '搜索告警',
  countOpenAlerts: '{count} 条告警未恢复',
  criticalAlert: '异常，{time}前开始',
  warningAlert: '警告，{time}前开始',
  alertOfCondition: '运行状况',
  alertSent: '已发送至 {watches}',
  alertPending: '尚未送达 {watches}',
  relatedAlerts: '{count} 条相关告警：{names}',
  changeSilence: '修改静默',
  noAlerts: '没有未恢复的告警。故障触发通知后会显示在这里。',
  noAlertsVisible: '你有权查看的服务和节点没有未恢复的告警。',
  alertsFiltered: '你无权查看的服务和节点的告警已隐藏。',
  alertsDenied: '查看告警需要具有 operator:read 权限的令牌。',
  alertsUnreadable: '无法读取当前的告警：{reason}',
  alertsTruncated: '共 {total} 条告警，列表和搜索仅包含前 {count} 条。',
  addWatch: '请在每个 Server 节点的配置中添加如下 watch，然后重新加载配置：',
}
