# Without rules, the exporter derives each name from the bean.
{}
