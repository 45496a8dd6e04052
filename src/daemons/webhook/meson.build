lib_webhook = static_library('webhook',
  files(
    'admission.c',
    'admission_objects.c',
    'admission_upgrade.c',
    'conversion.c',
    'review_wire.c',
    'webhook.c',
    'webhook_certs.c',
    'webhook_certs_session.c',
  ),
  dependencies: [config, http],
  include_directories: src_inc)
webhook = declare_dependency(link_with: lib_webhook, dependencies: [config, http], include_directories: src_inc)
